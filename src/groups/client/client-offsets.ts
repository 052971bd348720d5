/**
 * Stores and reads the offsets of client groups, which are ordinary group offsets. Clients commit
 * every queue every few seconds, so an unchanged offset is rarely written.
 */
import type { GroupStateMachine } from '../group-state-machine.js';
import type { OffsetCommitRequest } from '../group-types.js';
import type { Change } from '../ledger.js';
import { planCommit } from '../offsets/offset-requests.js';
import type { TopicCatalog } from '../offsets/topic-identity.js';
import {
  DONE,
  type GroupOffset,
  type OffsetWrite,
  type RespondClient,
  refused,
  UNAVAILABLE,
} from './client-calls.js';
import { REWRITE_MS } from './limits.js';

type Commit = { readonly groupId: string; readonly offsets: readonly OffsetWrite[] };

/** Ignores the offsets of deleted topics. */
export function commitOffsets(
  machine: GroupStateMachine,
  catalog: TopicCatalog,
  commit: Commit,
  done: RespondClient,
): void {
  const { ledger, env, groups } = machine;
  const { groupId } = commit;
  const plan = planCommit(requestOf(commit), ledger, catalog, env.settings, env.wallMs());
  const isFull = plan
    .response(null)
    .topics.some(({ partitions }) => partitions[0]?.error === 'INVALID_COMMIT_OFFSET_SIZE');
  const response = isFull ? refused('cannot store more offsets: its coordinator is full') : DONE;
  const changes = plan.changes.filter((change) => !isStored(machine, change));
  if (changes.length === 0) {
    return env.confirm((isCoordinator) => done(isCoordinator ? response : UNAVAILABLE));
  }
  if (!groups.has(groupId)) machine.createGroup(groupId);
  ledger.write(changes, (error) => {
    if (error !== null) machine.dropIfUnused(groupId);
    done(error === null ? response : UNAVAILABLE);
  });
}

export function committedOffsets(
  { ledger, sweep }: GroupStateMachine,
  catalog: TopicCatalog,
  groupId: string,
  only: string | null,
): GroupOffset[] {
  return [...ledger.offsets.committedOf(groupId)].flatMap(([topic, partitions]) =>
    (only === null || only === topic ? partitions : [])
      .filter(([, stored]) => stored.offset >= 0 && !sweep.isStale(catalog, topic, stored))
      .map(([partition, { offset }]) => ({ topic, partition, offset })),
  );
}

function requestOf({ groupId, offsets }: Commit): OffsetCommitRequest {
  const topics = offsets.map(({ topic, identity, partition, offset }) => ({
    name: topic,
    identity,
    partitions: [
      {
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: -1,
        committedMetadata: '',
      },
    ],
  }));
  const sender = { generationId: -1, memberId: '', groupInstanceId: null };
  return { groupId, ...sender, retentionTimeMs: -1, topics };
}

function isStored({ ledger, env }: GroupStateMachine, change: Change): boolean {
  if (change.kind !== 'offset' || change.value === null) return false;
  const { key, value } = change;
  const stored = ledger.offsets.certain(key);
  if (stored === null || ledger.pending.has(key)) return false;
  const rewriteMs = Math.min(REWRITE_MS, env.settings.offsetsRetentionMs / 2);
  return (
    stored.offset === value.offset &&
    stored.expireTimestamp === -1 &&
    stored.identity?.topicId === value.identity?.topicId &&
    value.commitTimestamp - stored.commitTimestamp < rewriteMs
  );
}
