/** The slow paths to JetStream, for set-up and checking: one connection per call. */
import type { Address } from '#src/client/address.js';
import { NatsConnection } from './nats-connection.js';

const CALL_TIMEOUT_MS = 15_000;

export type StreamInfo = {
  readonly state: { readonly last_seq: number };
  readonly cluster?: {
    readonly leader?: string;
    readonly replicas?: readonly { readonly current: boolean }[];
  };
};

/** Answer of the JetStream API under `$JS.API.`; rejects with its error. */
export async function ask<T>(
  address: Address,
  api: string,
  body: object = {},
  timeoutMs = CALL_TIMEOUT_MS,
): Promise<T> {
  let settle: (answer: string | Error) => void = () => undefined;
  const answered = new Promise<string | Error>((resolve) => {
    settle = resolve;
  });
  const connection = await NatsConnection.open(address, {
    onMessage: (_, bytes) => settle(bytes.toString()),
    onClosed: (reason) => settle(new Error(reason)),
  });
  const timer = setTimeout(() => settle(new Error('no answer in time')), timeoutMs);
  connection.send(connection.encode(`$JS.API.${api}`, '0', Buffer.from(JSON.stringify(body))));
  const answer = await answered;
  clearTimeout(timer);
  connection.close();
  if (answer instanceof Error) throw new Error(`${api}: ${answer.message}`);
  // A status line instead of JSON: nobody serves this.
  if (!answer.startsWith('{')) throw new Error(`${api}: ${answer.trim()}`);
  const parsed = JSON.parse(answer) as T & { readonly error?: { readonly description: string } };
  if (parsed.error !== undefined) throw new Error(`${api}: ${parsed.error.description}`);
  return parsed;
}
