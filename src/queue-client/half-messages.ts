/** Half messages. The producer chooses the id, so every request is safe to repeat. */
import { decodeMessage, encodeMessage, type WireMessage, withId } from './message-codec.js';
import { checkOptionNames, pathSegment } from './options.js';
import { POLL_WAIT_MS, PollLoop, unlessAborted } from './poll-loop.js';
import type {
  CheckHandler,
  HalfMessage,
  PollOptions,
  PrepareOptions,
  Worker,
} from './public-types.js';
import { RequestError } from './request-error.js';
import type { Transport } from './transport.js';

const CONCURRENT_CHECKS_MAX = 16;

type Check = WireMessage & { readonly halfId: string; readonly topic: string };

export async function prepareHalfMessage(
  transport: Transport,
  group: string,
  topic: string,
  given: PrepareOptions & { readonly value: unknown },
): Promise<HalfMessage> {
  const { checkAfter, checkInterval, checkLimit, rollbackAfter, ...rest } = given;
  const message = withId(rest);
  const query = new URLSearchParams();
  const parameters = { topic, checkAfter, checkInterval, checkLimit, rollbackAfter };
  for (const [name, value] of Object.entries(parameters)) {
    if (value !== undefined) query.set(name, String(value));
  }
  const path = halfMessagePath(group, message.id);
  const encoded = [encodeMessage(message)];
  const call = { method: 'PUT', path: `${path}?${query}`, body: () => encoded };
  const { state } = await transport.call<{ state: string }>(call);
  if (state !== 'prepared' && state !== 'committed') {
    // The caller would otherwise run a transaction whose message can never be committed.
    throw new RequestError('ALREADY_DECIDED', `half message ${message.id} is ${state}`);
  }
  const decide = async (decision: string): Promise<void> => {
    await transport.call({ path: `${path}/${decision}` });
  };
  return { id: message.id, commit: () => decide('commit'), rollback: () => decide('rollback') };
}

export function startCheckHandler<T>(
  transport: Transport,
  group: string,
  handler: CheckHandler<T>,
  options: PollOptions,
): Worker {
  checkOptionNames(options, ['onError']);
  const path = `${groupPath(group)}/checks?wait=${POLL_WAIT_MS}`;
  return new PollLoop<Check>({
    ...options,
    concurrency: CONCURRENT_CHECKS_MAX,
    poll: async (max, signal) => {
      const call = { path: `${path}&max=${max}`, waitMs: POLL_WAIT_MS, signal };
      return (await transport.call<{ messages: Check[] }>(call)).messages;
    },
    handle: async ({ halfId: id, ...wire }, abandon) => {
      const message = { ...decodeMessage<T, typeof wire>(wire), id };
      const decision = await unlessAborted(abandon, () => handler(message));
      if (decision === 'unknown') return;
      if (decision !== 'commit' && decision !== 'rollback') {
        throw new TypeError("a check handler must return 'commit', 'rollback' or 'unknown'");
      }
      await transport.call({ path: `${halfMessagePath(group, id)}/${decision}` });
    },
  });
}

function groupPath(group: string): string {
  return `/producer-groups/${pathSegment('group', group)}`;
}

function halfMessagePath(group: string, id: string): string {
  return `${groupPath(group)}/half-messages/${pathSegment('id', id)}`;
}
