/** A worker leases as many messages as it has free slots, and settles each after its handler. */
import { renewLease } from './lease.js';
import { decodeMessage, type WireMessage } from './message-codec.js';
import { checkInteger, checkOptionNames, queuePath } from './options.js';
import { POLL_WAIT_MS, PollLoop, reportError, unlessAborted } from './poll-loop.js';
import type { Message, Worker, WorkerOptions } from './public-types.js';
import { asError, RequestError } from './request-error.js';
import { type Settlement, Settler } from './settler.js';
import type { Transport } from './transport.js';

/** The server's limit on the messages of one request. */
const CONCURRENCY_MAX = 1_000;
const REASON_CHARS_MAX = 1_024;

type Delivery = WireMessage &
  Pick<Message, 'partition' | 'offset' | 'timestamp' | 'attempt'> & {
    readonly receipt: string;
    readonly leaseMs: number;
  };

type Handler<T> = (message: Message<T>) => unknown;

export function startWorker<T>(
  transport: Transport,
  queue: string,
  handler: Handler<T>,
  options: WorkerOptions,
): Worker {
  checkOptionNames(options, ['subscription', 'concurrency', 'lease', 'onError']);
  const { subscription, concurrency = 1, lease } = options;
  checkInteger('concurrency', concurrency, 1, CONCURRENCY_MAX);
  const path = queuePath(queue);
  const settler = new Settler(transport, path, subscription);
  const onError = (error: unknown) => reportError(options, error);
  return new PollLoop<Delivery>({
    ...options,
    concurrency,
    poll: async (max, signal) => {
      const body = () => ({ subscription, max, lease, wait: POLL_WAIT_MS });
      const call = { path: `${path}/receive`, body, waitMs: POLL_WAIT_MS, signal };
      return (await transport.call<{ messages: Delivery[] }>(call)).messages;
    },
    handle: (delivery, abandon) => handleDelivery(delivery, abandon, { settler, handler, onError }),
  });
}

async function handleDelivery<T>(
  { receipt, leaseMs, ...wire }: Delivery,
  abandon: AbortSignal,
  worker: { settler: Settler; handler: Handler<T>; onError: (error: unknown) => void },
): Promise<void> {
  const controller = new AbortController();
  const settle = (settlement: Settlement) => worker.settler.settle(receipt, settlement);
  let outcome = null as Settlement | null;
  let isHandling = true;
  const message: Message<T> = {
    ...decodeMessage<T, typeof wire>(wire),
    signal: controller.signal,
    release: (delay) => {
      outcome = { action: 'release', delay };
    },
    reject: (reason) => {
      outcome = { action: 'reject', reason: reason === undefined ? undefined : reasonOf(reason) };
    },
  };
  const stopRenewing = renewLease(
    leaseMs,
    () => settle({ action: 'extend', lease: leaseMs }),
    () => {
      if (isHandling) controller.abort(leaseLost(message));
    },
  );
  try {
    await unlessAborted(abandon, () => worker.handler(message));
  } catch (error) {
    worker.onError(error);
    if (abandon.aborted) controller.abort(abandon.reason);
    const delay = abandon.aborted ? 0 : undefined;
    outcome ??= { action: 'release', delay, reason: reasonOf(error) };
  }
  isHandling = false;
  // A handler that returns after the abort may have stopped halfway.
  outcome ??= { action: controller.signal.aborted ? 'release' : 'ack' };
  if (!(await settle(outcome).finally(stopRenewing))) throw leaseLost(message);
}

function reasonOf(thrown: unknown): string {
  return String(asError(thrown).message).slice(0, REASON_CHARS_MAX);
}

function leaseLost({ partition, offset }: Message): RequestError {
  const text = `lost the lease on offset ${offset} of partition ${partition}`;
  return new RequestError('LEASE_LOST', `${text}: the message may be delivered again`);
}
