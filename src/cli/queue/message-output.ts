/** Prints messages as `consume` prints records. JSON also has their delivery state. */
import type { WireMessage } from '../../queue-client/message-codec.js';
import type { Output } from '../output.js';
import { compileFormat, DEFAULT_FORMAT, formatJson } from '../record-format.js';
import { RecordWriter } from '../record-writer.js';

/** A message that was read with `raw=true`. */
export type RawMessage = WireMessage & {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly value: string | null;
  readonly valueEncoding?: 'base64';
};

/** The returned function resolves once the messages are written. */
export function messagePrinter(output: Output, topic: string, pattern = DEFAULT_FORMAT) {
  const format = output.isJson ? formatJson : compileFormat(pattern, process.stdout.isTTY);
  const writer = new RecordWriter();
  const piecesOf = (message: RawMessage) => {
    const { offset, timestamp, key, keyEncoding, value, valueEncoding, headers, ...rest } = message;
    const record = {
      offset,
      timestamp,
      key: bytesOf(key, keyEncoding),
      value: bytesOf(value, valueEncoding),
      headers: headers.map((each) => ({
        key: each.key,
        value: bytesOf(each.value, each.encoding),
      })),
    };
    return format(record, { topic, ...rest });
  };
  return (messages: readonly RawMessage[]) => writer.write(messages.map(piecesOf));
}

function bytesOf(text: string | null, encoding: 'base64' | undefined): Buffer | null {
  return text === null ? null : Buffer.from(text, encoding);
}
