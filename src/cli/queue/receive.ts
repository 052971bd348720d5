/**
 * `lograft queue receive`: a message is settled only after it has been written to stdout. If the
 * write fails, the process ends and the lease expires.
 */
import { renewLease } from '../../queue-client/lease.js';
import { POLL_WAIT_MS } from '../../queue-client/poll-loop.js';
import { type Settlement, Settler } from '../../queue-client/settler.js';
import { usage } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { messagePrinter, type RawMessage } from './message-output.js';
import { pathOf, QueueApi, type QueueOptions } from './queue-api.js';

/** Also bounds what a blocked stdout keeps from other consumers. */
const BATCH_MESSAGES_MAX = 100;

type ReceiveOptions = QueueOptions & {
  readonly number?: number;
  readonly exit?: boolean;
  readonly wait?: number;
  readonly settle: 'ack' | 'release' | 'reject' | 'none';
  readonly reason?: string;
  readonly lease?: number;
  readonly f?: string;
};

type Delivery = RawMessage & { readonly receipt: string; readonly leaseMs: number };

export async function receive(output: Output, options: ReceiveOptions, queue: string) {
  const { settle: action, reason } = options;
  if (reason !== undefined && action !== 'release' && action !== 'reject') {
    throw usage('--reason needs --settle release or --settle reject');
  }
  const print = messagePrinter(output, queue, options.f);
  const api = await QueueApi.open(options);
  const settler = new Settler(api, pathOf(queue), options.subscription);
  for await (const batch of batches(api, queue, options, interruption())) {
    const settle = (settlement: Settlement) =>
      Promise.all(batch.map(({ receipt }) => settler.settle(receipt, settlement)));
    const lease = (batch[0] as Delivery).leaseMs;
    const extend = async () => (await settle({ action: 'extend', lease })).includes(true);
    // The settlement below reports lost leases.
    const stopRenewing = renewLease(lease, extend, () => undefined);
    await print(batch).finally(stopRenewing);
    if (action !== 'none' && (await settle({ action, reason })).includes(false)) {
      output.warn('a lease ended early, so a printed message may be delivered again');
    }
  }
  return EXIT.done;
}

/** Never leases more messages than are left to print. */
async function* batches(
  api: QueueApi,
  queue: string,
  options: ReceiveOptions,
  signal: AbortSignal,
) {
  const { subscription, lease, wait: idleMsMax = options.exit ? 0 : Infinity } = options;
  let left = options.number ?? (options.settle === 'ack' ? Infinity : 1);
  let deadlineMs = performance.now() + idleMsMax;
  while (left > 0 && !signal.aborted) {
    const waitMs = Math.min(POLL_WAIT_MS, Math.max(0, Math.ceil(deadlineMs - performance.now())));
    const max = Math.min(left, BATCH_MESSAGES_MAX);
    const body = () => ({ subscription, max, lease, wait: waitMs, raw: true });
    const call = { path: `${pathOf(queue)}/receive`, body, waitMs, signal };
    const { messages } = await api.call<{ messages: Delivery[] }>(call).catch((error) => {
      if (!signal.aborted) throw error;
      return { messages: [] };
    });
    if (messages.length > 0) {
      yield messages;
      left -= messages.length;
      deadlineMs = performance.now() + idleMsMax;
    } else if (performance.now() >= deadlineMs) return;
  }
}

/** The first signal lets the current batch finish, and a second one ends the process. */
function interruption(): AbortSignal {
  const controller = new AbortController();
  const onSignal = (): void => {
    if (controller.signal.aborted) process.exit(EXIT.failed);
    controller.abort();
  };
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal);
  return controller.signal;
}
