/** Sends messages. A retry repeats only the unacknowledged ones, with the same ids. */
import { encodeMessage, withId } from './message-codec.js';
import { queuePath } from './options.js';
import type { NewMessage, SentMessage } from './public-types.js';
import { asError, RequestError } from './request-error.js';
import type { Transport } from './transport.js';

type SendResponse = { readonly messages?: readonly (Omit<SentMessage, 'id'> | null)[] };

export async function sendMessages(
  transport: Transport,
  queue: string,
  messages: readonly NewMessage[],
): Promise<SentMessage[]> {
  const path = `${queuePath(queue)}/messages`;
  const sent: SentMessage[] = [];
  let pending = messages.map(withId).map((message, index) => {
    return { message, index, encoded: encodeMessage(message) };
  });
  if (pending.length === 0) return sent;
  const record = (response: SendResponse | null): void => {
    for (const [i, { message, index }] of pending.entries()) {
      const location = response?.messages?.[i];
      if (location) sent[index] = { id: message.id, ...location };
    }
    pending = pending.filter(({ index }) => sent[index] === undefined);
  };
  try {
    const body = () => pending.map(({ encoded }) => encoded);
    record(await transport.call({ path, body, onAttemptFailed: ({ problem }) => record(problem) }));
    if (pending.length === 0) return sent;
    throw new RequestError('BAD_RESPONSE', 'the response has no offsets: check urls');
  } catch (error) {
    throw Object.assign(asError(error), { unsent: pending.map(({ message }) => message) });
  }
}
