/** `lograft queue send`: one message from an argument or a file, or one per line of stdin. */
import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { HTTP_BODY_BYTES_MAX } from '../../base/limits.js';
import { parseTime } from '../../base/parse-time.js';
import { STDIN_PATH } from '../../config/secret-file.js';
import { resolveUserPath } from '../../config/user-path.js';
import type { NewMessage, SentMessage } from '../../queue-client/public-types.js';
import { sendMessages } from '../../queue-client/send.js';
import type { RecordHeader } from '../../records/batch.js';
import { decodeInput } from '../input-encoding.js';
import { keySplitter, readLines } from '../lines.js';
import { usage } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { checkStdinIsFree } from '../security/secret-input.js';
import type { SecurityOptions } from '../security/security-options.js';
import { LineSender } from './line-sender.js';
import { QueueApi, type QueueOptions } from './queue-api.js';

/** Leaves space in a request for base64 or JSON escapes. */
const MESSAGE_BYTES_MAX = HTTP_BODY_BYTES_MAX / 2;

type SendOptions = QueueOptions &
  SecurityOptions &
  Pick<NewMessage, 'key' | 'id' | 'tag' | 'priority' | 'delay' | 'ttl'> & {
    readonly partition?: number;
    readonly file?: string;
    readonly keyDelimiter?: string;
    readonly header?: readonly RecordHeader[];
    readonly deliverAt?: string;
    readonly encoding?: string;
  };

export async function send(output: Output, options: SendOptions, queue: string, value?: string) {
  const { file, encoding } = options;
  if (queue === '') throw usage('the name must not be empty');
  if (value === undefined && file === undefined) return sendLines(output, options, queue);
  if (value !== undefined && (file ?? encoding) !== undefined) {
    throw usage('a value cannot be combined with --file or --encoding');
  }
  if (file === STDIN_PATH) checkStdinIsFree(options);
  const messageOf = messageBuilder(options);
  const api = await QueueApi.open(options);
  const bytes = value === undefined ? await readWhole(file as string) : Buffer.from(value);
  const [sent] = (await sendMessages(api, queue, [messageOf(bytes)])) as [SentMessage];
  const text = `sent to ${queue}-${sent.partition} at offset ${sent.offset}, id ${sent.id}`;
  output.result({ topic: queue, ...sent }, text);
  return EXIT.done;
}

async function sendLines(output: Output, options: SendOptions, queue: string): Promise<number> {
  if (options.id !== undefined) {
    throw usage('--id would make all lines duplicates', 'pass a value, or --file - for all input');
  }
  checkStdinIsFree(options);
  const messageOf = messageBuilder(options);
  const sender = new LineSender(await QueueApi.open(options), queue, output);
  if (process.stdin.isTTY) output.note('each line is a message; end with Ctrl-D');
  const input = decodeInput(process.stdin, options.encoding, (text) => output.note(text));
  try {
    for await (const lines of readLines(input, MESSAGE_BYTES_MAX)) {
      await sender.send(lines.map((line) => line && messageOf(line)));
    }
  } finally {
    const { acked, failed } = sender;
    output.note(`acked ${acked} failed ${failed}`);
    output.result({ topic: queue, acked, failed }, '');
  }
  if (sender.firstSkip !== null) throw sender.firstSkip;
  return EXIT.done;
}

function messageBuilder(options: SendOptions): (bytes: Buffer) => NewMessage {
  const { id, tag, priority, delay, ttl, partition, header = [] } = options;
  const headers = Object.fromEntries(header.map(({ key, value }) => [key, value]));
  if (Object.keys(headers).length < header.length) throw usage('-H: a name is given twice');
  const deliverAt = options.deliverAt === undefined ? undefined : timeOf(options.deliverAt);
  const shared = { id, tag, priority, delay, deliverAt, ttl, partition, headers };
  const split = keySplitter(options.keyDelimiter);
  return (bytes) => {
    const { key = options.key, value } = split(bytes);
    // Workers of lograft/client get a string for text, and a Buffer for anything else.
    return { ...shared, key, value: isUtf8(value) ? value.toString() : value } as NewMessage;
  };
}

function timeOf(text: string): number {
  const ms = Number(/^@(\d+)$/.exec(text)?.[1] ?? parseTime(text, Date.now()));
  if (Number.isSafeInteger(ms)) return ms;
  throw usage(`--deliver-at ${text}: expected a time such as 2030-01-31T09:00Z, or @MS`);
}

async function readWhole(file: string): Promise<Buffer> {
  const input =
    file === STDIN_PATH ? process.stdin : createReadStream(resolveUserPath(process.cwd(), file));
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of input) {
      bytes += chunk.length;
      if (bytes > MESSAGE_BYTES_MAX) throw new Error(`larger than ${MESSAGE_BYTES_MAX} bytes`);
      chunks.push(chunk);
    }
  } catch (error) {
    throw usage(`--file ${file}: ${(error as Error).message}`);
  }
  return Buffer.concat(chunks);
}
