/** Deliberate bugs in the delivery engine, in the order of the invariants that they break. */
import type { Mutant } from './mutant.js';

function mutant(name: string, seed: number, find: string, replace: string): Mutant {
  const patches = [{ in: 'src/delivery', find, replace }];
  return { name, killedBy: { seed, profile: 'delivery' }, patches };
}

export const DELIVERY_MUTANTS: readonly Mutant[] = [
  // D1
  mutant(
    'timed-out-lease-is-acked',
    7,
    "release(state, run, 'timed-out', null, 'the lease timed out', deadlineMs)",
    "state.settle(run, 'acked')",
  ),
  mutant(
    'trim-ignores-tracked-messages',
    6,
    'this.table.all.first?.baseOffset ?? Infinity',
    'Infinity',
  ),
  mutant(
    'move-is-not-idempotent',
    24,
    '{ records, producerId, producerEpoch, baseSequence: 0 }',
    '{ records }',
  ),
  mutant('settlement-is-not-replicated', 9, 'removed.push(baseOffset)', 'continue'),
  // D2
  mutant(
    'acked-message-is-retried',
    7,
    "state.settle(part, 'acked')",
    "release(state, part, 'released', 500, null, nowMs)",
  ),
  // D3
  mutant(
    'lease-expires-early',
    7,
    'untilMs, runs: leased } = to',
    'runs: leased } = to, untilMs = to.untilMs && to.untilMs - 0.9 * to.waiter.request.leaseMs',
  ),
  // D4
  mutant('delay-is-halved', 6, 'timestamp + delayMs', 'timestamp + (delayMs >> 1)'),
  // D5
  mutant(
    'retry-frees-its-key',
    17,
    "else if (status.state !== 'scheduled')",
    "else if (status.state !== 'scheduled' && status.state !== 'retrying')",
  ),
  // D6
  mutant(
    'retry-resets-attempts',
    1,
    'table.update(run, available(run.status.attempts))',
    'table.update(run, available(0))',
  ),
  // D7
  mutant(
    'rolled-back-half-is-published',
    1,
    "if (state !== 'committed') return this.#close(message);",
    "if (state === 'expired') return this.#close(message);",
  ),
  // D8
  mutant('orphaned-leases-are-kept', 19, 'process === null || !isGone(process)', 'true'),
  // D10
  mutant(
    'trace-misplaces-events',
    5,
    'entry.baseOffset + entry.count)',
    'entry.baseOffset + entry.count + 1)',
  ),
  // D11
  mutant(
    'due-messages-are-reordered',
    3,
    'items.push({ offset, cause: DUE })',
    'items.unshift({ offset, cause: DUE })',
  ),
];
