/** Receives messages under a lease, and settles them by receipt on any node. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static, type TObject, type TProperties } from 'typebox';
import { HTTP_WAIT_MS_MAX } from '../../../../base/limits.js';
import { LEASE } from '../../../../config/subscription-configs.js';
import { DURATION_MS_MAX } from '../../../../delivery/attributes.js';
import type { Disposition } from '../../../../delivery/dispatcher-calls.js';
import { badRequest, Problem } from '../../handlers/problem.js';
import { sendMessages } from '../../handlers/queue/message-json.js';
import { durationMs } from '../../handlers/queue/time-input.js';
import { longPolls } from '../../long-polls.js';
import { responses } from '../../openapi.js';
import { throttle } from '../../throttle.js';
import { type ActionCall, addAction } from './action.js';
import { messageList, optionalDuration, optionalText } from './message-schemas.js';
import { MESSAGES_MAX, READ_OPTIONS, STORED_FIELDS, storedMessage } from './stored-message.js';

const RECEIVE_BYTES_MAX = 4 << 20;
/** For the messages of a response that could not be written. */
const UNDELIVERED = { kind: 'return' } as const;

const lease = optionalDuration('the lease from now on, by default lease.ms');
const reason = optionalText('is recorded if the message becomes a dead letter');
const delay = optionalDuration('the time until the next delivery, by default from retry.delays');

const RECEIPTS = {
  receipt: optionalText('is the receipt of one message'),
  receipts: Type.Optional(
    Type.Array(Type.String(), {
      maxItems: MESSAGES_MAX,
      description: `must be a list of at most ${MESSAGES_MAX} receipts`,
    }),
  ),
  retry: Type.Optional(
    Type.Boolean({ description: 'must be true if an earlier attempt may have succeeded' }),
  ),
};

/** In order of precedence. A 503 comes first, because only its outcome is unknown. */
const FAILURES = [
  ['UNAVAILABLE', 503, 'TIMED_OUT', 'the outcome is unknown: repeat the request with retry=true'],
  ['NOT_AUTHORIZED', 403, 'GROUP_AUTHORIZATION_FAILED', 'not authorized for this subscription'],
  ['UNKNOWN_SUBSCRIPTION', 404, 'RESOURCE_NOT_FOUND', 'the subscription was deleted'],
  ['malformed', 400, 'INVALID_RECEIPT', 'this is not a receipt that receive returned'],
  ['foreign', 409, 'FOREIGN_RECEIPT', 'the lease belongs to another consumer or subscription'],
  ['stale', 409, 'STALE_RECEIPT', 'the lease has expired, or the message is already settled'],
] as const;

const receive = {
  summary: 'Lease available messages, one by default, with an optional long poll.',
  options: { ...READ_OPTIONS, lease, wait: optionalDuration('how long to wait for a message') },
  response: responses(
    200,
    'The leased messages, if any.',
    messageList({
      ...STORED_FIELDS,
      receipt: Type.String({ description: 'settles or extends this lease, on any node' }),
      attempt: Type.Integer({ description: '1 for the first delivery' }),
      leaseMs: Type.Integer(),
      untilMs: Type.Integer({ description: 'the end of the lease, in milliseconds since 1970' }),
    }),
  ),
};

export function consumeRoutes(app: FastifyInstance): void {
  const poll = longPolls(app);
  addAction(app, 'receive', receive, async (call) => {
    const messages = await poll(call.reply.request, (signal) => receiveMessages(call, signal));
    return sendMessages(call.reply, messages, call.options.raw);
  });

  const ack = settleSchema('Acknowledge messages, so that they are not delivered again.', {});
  addAction(app, 'ack', ack, (call) => settle(call, { kind: 'ack' }));

  const release = settleSchema('Release messages for another attempt.', { delay, reason });
  addAction(app, 'release', release, (call) => {
    const delayMs = durationMs('delay', call.options.delay, { min: 0, max: DURATION_MS_MAX });
    const detail = call.options.reason ?? null;
    return settle(call, { kind: 'release', delayMs: delayMs ?? null, detail });
  });

  const reject = settleSchema('Move messages to the dead-letter topic, if any.', { reason });
  addAction(app, 'reject', reject, (call) =>
    settle(call, { kind: 'reject', detail: call.options.reason ?? null }),
  );

  addAction(app, 'extend', settleSchema('Renew the leases of messages.', { lease }), (call) => {
    const { policy } = call.service.queues.resolve(call.ref, 'READ').subscription;
    const leaseMs = durationMs('lease', call.options.lease, LEASE) ?? policy.leaseMs;
    return settle(call, { kind: 'extend', leaseMs });
  });
}

async function receiveMessages(
  { service, ref, options, reply }: ActionCall<Static<TObject<typeof receive.options>>>,
  signal: AbortSignal,
) {
  const { subscription } = service.queues.resolve(ref, 'READ');
  const leaseMs = durationMs('lease', options.lease, LEASE) ?? subscription.policy.leaseMs;
  const waitMs = durationMs('wait', options.wait, { min: 0, max: HTTP_WAIT_MS_MAX }) ?? 0;
  await throttle(service.quota, 'fetch');
  const limits = { countMax: options.max ?? 1, bytesMax: RECEIVE_BYTES_MAX, leaseMs, waitMs };
  const delivery = service.delivery.named(reply.request.headers['user-agent']);
  const deliveries = await delivery.receive(subscription, { ...limits, signal });
  const releases = deliveries.map(({ receipt }) => ({ receipt, disposition: UNDELIVERED }));
  // If the release fails too, the leases expire.
  const release = () => service.delivery.settle(subscription, releases).catch(() => null);
  reply.raw
    .once('close', release)
    .prependOnceListener('finish', () => reply.raw.off('close', release));
  return deliveries.map(({ partition, record, receipt, attempt, deadlineMs }) =>
    storedMessage(partition, record, { receipt, attempt, leaseMs, untilMs: deadlineMs }),
  );
}

function settleSchema<P extends TProperties>(summary: string, options: P) {
  const Results = Type.Object({ results: Type.Array(Type.Literal('ok')) });
  const description = 'All succeeded. Otherwise the error has `results`, with a code per receipt.';
  const response = responses(200, description, Results);
  return { summary, options: { ...RECEIPTS, ...options }, response };
}

async function settle(
  { service, ref, options }: ActionCall<Static<TObject<typeof RECEIPTS>>>,
  disposition: Disposition,
) {
  const { subscription } = service.queues.resolve(ref, 'READ');
  if ((options.receipt === undefined) === (options.receipts === undefined)) {
    throw badRequest('give either receipt or receipts');
  }
  const receipts = options.receipts ?? [options.receipt as string];
  const items = receipts.map((receipt) => ({ receipt, disposition }));
  const outcomes = await service.delivery.settle(subscription, items, options.retry);
  const results = outcomes.map((each) => FAILURES.find(([name]) => name === each)?.[2] ?? each);
  const failure = FAILURES.find(([name]) => outcomes.includes(name));
  if (failure === undefined) return { results };
  const [name, status, code, text] = failure;
  const where = receipts.length > 1 ? `receipt ${outcomes.indexOf(name)}: ` : '';
  throw new Problem(status, code, where + text, { results });
}
