/** `lograft queue peek` and `lograft message find`, which show messages without leasing them. */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import { usage } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import { messagePrinter, type RawMessage } from './message-output.js';
import { pathOf, QueueApi, type QueueOptions } from './queue-api.js';

const PREVIEW = /^.{0,60}/su;

type BrowseOptions = QueueOptions & { readonly number: number };
type PeekOptions = BrowseOptions & { readonly state: string; readonly f?: string };
type FindOptions = BrowseOptions & { readonly key?: string; readonly id?: string };

type Status = { state: string; attempts: number; untilMs: number | null };
type Stored = RawMessage & {
  id?: string;
  deadLetter?: { reason: string; detail: string | null; origin: { topic: string } };
};
type Found = Stored & {
  subscriptions: (Status & { name: string })[];
  groups: { groupId: string; committedOffset: number; isConsumed: boolean }[];
};

export async function peek(output: Output, options: PeekOptions, queue: string) {
  const { subscription, state, number: max, f } = options;
  const api = await QueueApi.open(options);
  const query = { subscription, state, max, raw: true };
  const path = `${pathOf(queue)}/messages`;
  const { messages } = await api.get<{ messages: (Stored & Status)[] }>(path, query);
  if (messages.length === 0) output.note(`no message is ${state}; --state selects others`);
  else if (output.isJson || f !== undefined) await messagePrinter(output, queue, f)(messages);
  else output.write(`${peekTable(messages)}\n`);
  return EXIT.done;
}

export async function find(output: Output, options: FindOptions, topic: string) {
  const { key, id, number: max } = options;
  if ((key === undefined) === (id === undefined)) throw usage('pass either --key or --id');
  const api = await QueueApi.open(options);
  const query = { key, id, max, raw: true };
  const { messages } = await api.get<{ messages: Found[] }>(`${pathOf(topic)}/find`, query);
  if (messages.length === 0) {
    const text = `${topic} has no message with this ${key === undefined ? 'id' : 'key'}`;
    throw new LograftError(
      'NOT_FOUND',
      text,
      'a queue deletes settled messages after queue.retention.ms',
    );
  }
  if (output.isJson) await messagePrinter(output, topic)(messages);
  else output.write(`${messages.map((message) => foundText(topic, message)).join('\n\n')}\n`);
  if (messages.length === max) output.note('there may be more: raise -n');
  return EXIT.done;
}

/** Leaves out the columns that are empty in every row. */
function peekTable(messages: readonly (Stored & Status)[]): string {
  const header = ['PARTITION', 'OFFSET', 'ATTEMPTS', 'UNTIL', 'FAILURE', 'KEY', 'VALUE'];
  const rows = messages.map((message) => [
    ...[message.partition, message.offset, message.attempts].map(String),
    message.untilMs === null ? '' : timeText(message.untilMs),
    failureText(message),
    preview(message.key, message.keyEncoding),
    preview(message.value, message.valueEncoding),
  ]);
  const isUsed = header.map((_, i) => rows.some((row) => row[i] !== ''));
  const used = (cells: string[]) => cells.filter((_, i) => isUsed[i]);
  return table(used(header), rows.map(used));
}

function foundText(topic: string, message: Found): string {
  const fields = [
    ['id', message.id ?? ''],
    ['key', preview(message.key, message.keyEncoding)],
    ['value', preview(message.value, message.valueEncoding)],
    ['failure', failureText(message)],
    ...message.subscriptions.map(({ name, state, attempts, untilMs }) => {
      const until = untilMs === null ? '' : ` until ${timeText(untilMs)}`;
      return [
        `subscription ${name}`,
        state + until + (attempts > 0 ? `, attempts ${attempts}` : ''),
      ];
    }),
    ...message.groups.map((group) => [`group ${group.groupId}`, groupText(group)]),
  ];
  return [
    `${topic}-${message.partition} offset ${message.offset}, ${timeText(message.timestamp)}`,
    ...fields.filter(([, text]) => text !== '').map((field) => printable(`  ${field.join(': ')}`)),
  ].join('\n');
}

export function groupText({ isConsumed, committedOffset }: Found['groups'][number]): string {
  return `${isConsumed ? 'consumed' : 'not consumed'}, committed offset ${committedOffset}`;
}

function failureText({ deadLetter }: Stored): string {
  if (deadLetter === undefined) return '';
  const { reason, detail, origin } = deadLetter;
  return preview(`${reason} in ${origin.topic}${detail ? `: ${detail}` : ''}`);
}

function preview(text: string | null, encoding?: 'base64'): string {
  if (text === null) return '';
  if (encoding !== undefined) return `(${Buffer.byteLength(text, encoding)} bytes, not UTF-8)`;
  const start = PREVIEW.exec(text)?.[0];
  return start === text ? text : `${start}…`;
}

/** A producer can set a timestamp that no Date holds. */
export function timeText(ms: number): string {
  return new Date(ms).toJSON() ?? `@${ms}`;
}
