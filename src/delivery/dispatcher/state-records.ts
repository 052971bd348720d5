/**
 * The records of the state topic. The key is the format version as a uint16. A value is a sequence
 * of msgpack values, and a snapshot is the key followed by a value that lists all state.
 *
 *     value:   │ metadata offset │ entry │ entry │ …
 *     entry:   [subscription id, topic id, partition, delta, or nil if it is deleted]
 *
 * The tuple types below define the rest. Runs refer to a table of statuses, which they often share.
 */
import { Packr } from 'msgpackr/pack';
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import type { DeliveryTotals, SubscriptionPartition } from '../dispatcher-calls.js';
import type { EpochEnd } from '../message-source.js';
import type { DeadLetterReason } from '../moves/mover-port.js';
import { LEDGER_FIELDS, type Ledger } from './ledger.js';
import type { StateDelta } from './subscription-state.js';
import type { Status, TrackedRun } from './tracked-run.js';

export const STATE_KEY = Buffer.of(0, 0);

/** A typical size, for scheduling snapshots. */
export const ENCODED_RUN_BYTES = 64;

const TOTALS = [
  'delivered',
  'redelivered',
  'acked',
  'deadLettered',
  'discarded',
  'expired',
  'dropped',
  'filtered',
  'duplicates',
] as const;

type ProcessTuple = [nodeId: number, incarnation: string, metadataOffset: number];
type StatusTuple =
  | [state: 'available' | 'cancelled', attempts: number]
  | [state: 'scheduled' | 'retrying', attempts: number, untilMs: number]
  | [
      state: 'leased',
      attempts: number,
      untilMs: number | null,
      generation: number,
      consumerId: string,
      process: ProcessTuple | null,
    ]
  | [state: 'dead-lettering', attempts: number, reason: DeadLetterReason, detail: string | null];
type RunTuple = [
  baseOffset: number,
  count: number,
  bytes: number,
  priority: number,
  dueAtMs: number,
  expiresAtMs: number,
  keyHash: number,
  sequence: number,
  statusIndex: number,
  sinceMs: number,
  group?: number,
];
type RunsTuple = [statuses: StatusTuple[], runs: RunTuple[]];
type LaneTuple = [priority: number, offset: number, dueAtMs: number, dueOffset: number];
type DeltaTuple = [
  position: [
    floor: number,
    seenOffset: number,
    seenLeaderEpoch: number,
    lanes: LaneTuple[],
    ...priorEpochs: EpochEnd[],
  ],
  generation: number,
  /** The totals, and then the ledger. */
  counts: number[],
  runs: RunsTuple,
  removed: readonly number[],
  /** False if it is unchanged. */
  move: [plan: Uint8Array, runs: RunsTuple, resetFrom: number | null] | null | false,
];
type EntryTuple = [id: number, topicId: string, partition: number, delta: DeltaTuple | null];

export type StateEntry = {
  readonly target: SubscriptionPartition;
  readonly delta: StateDelta | null;
};

const packr = new Packr({ useRecords: false, copyBuffers: true });

export function encodeEntry({ target, delta }: StateEntry): Buffer {
  const { subscriptionId, topicId, partition } = target;
  const entry: EntryTuple = [subscriptionId, topicId, partition, delta && packDelta(delta)];
  return packr.pack(entry);
}

export function encodeValue(metadataOffset: Offset, entries: readonly Buffer[]): Buffer {
  return Buffer.concat([packr.pack(metadataOffset), ...entries]);
}

/** Throws CORRUPT. */
export function decodeRecord(
  key: Uint8Array | null,
  value: Uint8Array | null,
): { metadataOffset: Offset; entries: StateEntry[] } {
  if (key === null || value === null || !STATE_KEY.equals(key)) {
    throw new LograftError('CORRUPT', 'a record of the delivery state has an unknown format');
  }
  try {
    const [metadataOffset, ...tuples] = packr.unpackMultiple(value) as [number, ...EntryTuple[]];
    if (!Number.isSafeInteger(metadataOffset)) throw new TypeError('no metadata offset');
    const entries = tuples.map(([subscriptionId, topicId, partition, delta]) => ({
      target: { subscriptionId, topicId, partition },
      delta: delta === null ? null : unpackDelta(delta),
    }));
    return { metadataOffset, entries };
  } catch (error) {
    throw new LograftError('CORRUPT', `a record of the delivery state is malformed: ${error}`);
  }
}

function packDelta(delta: StateDelta): DeltaTuple {
  const { position, generation, totals, ledger, runs, removed, move } = delta;
  const lanes = position.lanes.map(
    (lane): LaneTuple => [lane.priority, lane.offset, lane.dueAtMs, lane.dueOffset],
  );
  return [
    [
      position.floor,
      position.seenOffset,
      position.seenLeaderEpoch,
      lanes,
      ...(position.priorEpochs ?? []),
    ],
    generation,
    [...TOTALS.map((name) => totals[name]), ...LEDGER_FIELDS.map((name) => ledger[name])],
    packRuns(runs),
    removed,
    move === 'unchanged' ? false : move && [move.plan, packRuns(move.runs), move.resetFrom],
  ];
}

function unpackDelta([position, generation, counts, runs, removed, move]: DeltaTuple): StateDelta {
  const [floor, seenOffset, seenLeaderEpoch, laneTuples, ...priorEpochs] = position;
  const lanes = laneTuples.map(([priority, offset, dueAtMs, dueOffset]) => ({
    priority,
    offset,
    dueAtMs,
    dueOffset,
  }));
  return {
    position: {
      floor,
      lanes,
      seenOffset,
      seenLeaderEpoch,
      ...(priorEpochs.length > 0 && { priorEpochs }),
    },
    generation,
    totals: Object.fromEntries(TOTALS.map((name, i) => [name, counts[i]])) as DeliveryTotals,
    ledger: Object.fromEntries(
      LEDGER_FIELDS.map((name, i) => [name, counts[TOTALS.length + i]]),
    ) as Ledger,
    runs: unpackRuns(runs),
    removed: [...removed],
    move:
      move === false
        ? 'unchanged'
        : move && { plan: move[0], runs: unpackRuns(move[1]), resetFrom: move[2] },
  };
}

function packRuns(runs: readonly TrackedRun[]): RunsTuple {
  const indexes = new Map<Status, number>();
  const tuples = runs.map((run): RunTuple => {
    const { baseOffset, count, bytes, priority, dueAtMs, expiresAtMs, keyHash, sequence } = run;
    const index = indexes.get(run.status) ?? indexes.size;
    indexes.set(run.status, index);
    const tuple: RunTuple = [
      baseOffset,
      count,
      bytes,
      priority,
      dueAtMs,
      expiresAtMs,
      keyHash,
      sequence,
      index,
      run.sinceMs,
    ];
    if (run.group !== 0) tuple.push(run.group);
    return tuple;
  });
  return [Array.from(indexes.keys(), packStatus), tuples];
}

function unpackRuns([statusTuples, runs]: RunsTuple): TrackedRun[] {
  const statuses = statusTuples.map(unpackStatus);
  return runs.map((run) => {
    const [baseOffset, count, bytes, priority, dueAtMs, expiresAtMs, keyHash, sequence] = run;
    const status = statuses[run[8]];
    if (status === undefined) throw new TypeError('a run has no known status');
    return {
      baseOffset,
      count,
      bytes,
      priority,
      dueAtMs,
      expiresAtMs,
      keyHash,
      group: run[10] ?? 0,
      sinceMs: run[9],
      sequence,
      status,
    };
  });
}

function packStatus(status: Status): StatusTuple {
  switch (status.state) {
    case 'available':
    case 'cancelled':
      return [status.state, status.attempts];
    case 'scheduled':
    case 'retrying':
      return [status.state, status.attempts, status.untilMs];
    case 'leased': {
      const { consumerId, process: host } = status.owner;
      const tuple: ProcessTuple | null = host && [
        host.nodeId,
        host.incarnation,
        host.metadataOffset,
      ];
      return [status.state, status.attempts, status.untilMs, status.generation, consumerId, tuple];
    }
    case 'dead-lettering':
      return [status.state, status.attempts, status.reason, status.detail];
  }
}

function unpackStatus(tuple: StatusTuple): Status {
  switch (tuple[0]) {
    case 'available':
    case 'cancelled':
      return { state: tuple[0], attempts: tuple[1], untilMs: null };
    case 'scheduled':
    case 'retrying':
      return { state: tuple[0], attempts: tuple[1], untilMs: tuple[2] };
    case 'leased': {
      const [state, attempts, untilMs, generation, consumerId, host] = tuple;
      const process = host && { nodeId: host[0], incarnation: host[1], metadataOffset: host[2] };
      return { state, attempts, untilMs, owner: { consumerId, process }, generation };
    }
    case 'dead-lettering': {
      const [state, attempts, reason, detail] = tuple;
      return { state, attempts, untilMs: null, reason, detail };
    }
  }
}
