/** Entries of the delivery state topic, with every field and every status. */
import type { StateEntry } from '#src/delivery/dispatcher/state-records.js';
import type { StateDelta } from '#src/delivery/dispatcher/subscription-state.js';
import type { Status } from '#src/delivery/dispatcher/tracked-run.js';

const process = { nodeId: 1, incarnation: 's2', metadataOffset: 3 };
const lease = { state: 'leased', attempts: 1, generation: 2 } as const;
const deadLetter = { state: 'dead-lettering', attempts: 1, untilMs: null, detail: 's2' } as const;
const statuses: Status[] = [
  { state: 'available', attempts: 1, untilMs: null },
  { state: 'cancelled', attempts: 0, untilMs: null },
  { state: 'scheduled', attempts: 0, untilMs: 2 ** 41 },
  { state: 'retrying', attempts: 1, untilMs: 2 },
  { ...lease, untilMs: 3, owner: { consumerId: 's4', process: null } },
  { ...lease, untilMs: null, owner: { consumerId: 's4', process } },
  ...(['rejected', 'exhausted', 'expired'] as const).map((reason) => ({ ...deadLetter, reason })),
];
const run = {
  count: 1,
  bytes: 2,
  priority: 3,
  dueAtMs: 4,
  expiresAtMs: 5,
  keyHash: 6,
  group: 0,
  sinceMs: 8,
};
const runs = statuses.map((status, i) => ({ ...run, baseOffset: 20 + i, sequence: 7, status }));
const lanes = [{ priority: 4, offset: 5, dueAtMs: 6, dueOffset: 7 }];
const delta: StateDelta = {
  position: { floor: 1, seenOffset: 2, seenLeaderEpoch: 3, lanes, priorEpochs: [[2, 1] as const] },
  generation: 8,
  totals: {
    delivered: 1,
    redelivered: 2,
    acked: 3,
    deadLettered: 4,
    discarded: 5,
    expired: 6,
    dropped: 7,
    filtered: 8,
    duplicates: 9,
  },
  ledger: {
    startOffset: 11,
    passedCount: 12,
    lostTail: 13,
    truncated: 14,
    replayed: 15,
    bypassed: 16,
    skipped: 17,
    deletedUnread: 18,
  },
  runs: [],
  removed: [10],
  move: null,
};
const move = { plan: Buffer.of(1), runs: runs.slice(0, 1), resetFrom: 2 };
const deltas = [null, delta, { ...delta, runs, move }, { ...delta, move: 'unchanged' as const }];
const target = { subscriptionId: 1, topicId: 'AAAAAAAAAAAAAAAAAAAAAg', partition: 2 };

export const stateEntries: StateEntry[] = deltas.map((delta) => ({ target, delta }));
