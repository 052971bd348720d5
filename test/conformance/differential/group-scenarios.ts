/** Differential scenarios for offset commits and the errors of the classic group protocol. */
import { OFFSETS_TOPIC } from '#src/base/partition-key.js';
import { deleteGroupsApi } from '#src/protocol/kafka/messages/delete-groups.js';
import { describeGroupsApi } from '#src/protocol/kafka/messages/describe-groups.js';
import { findCoordinatorApi } from '#src/protocol/kafka/messages/find-coordinator.js';
import { heartbeatApi } from '#src/protocol/kafka/messages/heartbeat.js';
import { joinGroupApi } from '#src/protocol/kafka/messages/join-group.js';
import { offsetCommitApi } from '#src/protocol/kafka/messages/offset-commit.js';
import { offsetDeleteApi } from '#src/protocol/kafka/messages/offset-delete.js';
import { offsetFetchApi } from '#src/protocol/kafka/messages/offset-fetch.js';
import { waitFor } from '../../support/wait-for.js';
import { timedBatch } from './batches.js';
import { errorsOf, type Probe, TIMEOUT_MS } from './probe.js';

export const GROUP_SCENARIOS = { commits, groups };

export async function awaitCoordinator(probe: Probe): Promise<void> {
  const isLoaded = async (): Promise<boolean> => {
    await probe.request(findCoordinatorApi, { coordinatorKeys: ['g'] });
    return (
      errorsOf(
        await probe.request(offsetFetchApi, {
          topics: null,
          groups: [{ groupId: 'g', topics: null }],
        }),
      ) === 'NONE'
    );
  };
  await waitFor('the group coordinator', isLoaded, { timeoutMs: TIMEOUT_MS });
}

async function commits(probe: Probe): Promise<void> {
  await awaitCoordinator(probe);
  const valid = {
    name: await probe.createTopic(),
    generation: -1,
    partitionIndex: 0,
    committedOffset: 5,
    committedMetadata: '',
  };
  const cases = {
    valid: {},
    'negative offset': { committedOffset: -5 },
    'large offset': { committedOffset: Number.MAX_SAFE_INTEGER },
    'null metadata': { committedMetadata: null },
    'metadata at the limit': { committedMetadata: 'x'.repeat(4_096) },
    'metadata above the limit': { committedMetadata: 'x'.repeat(4_097) },
    'non-ASCII metadata at the limit': { committedMetadata: 'é'.repeat(4_096) },
    'unknown topic': { name: 'missing' },
    'unknown partition': { partitionIndex: 1 },
    'generation of an unknown group': { generation: 3 },
  };
  for (const [label, change] of Object.entries(cases)) {
    const groupId = probe.unusedName('g');
    const { name, generation, ...partition } = { ...valid, ...change };
    const topics = [{ name, partitions: [partition] }];
    await probe.observeErrors(label, offsetCommitApi, {
      groupId,
      generationIdOrMemberEpoch: generation,
      memberId: '',
      topics,
    });
    const response = await probe.request(offsetFetchApi, {
      topics: null,
      groups: [{ groupId, topics: [{ name, partitionIndexes: [partition.partitionIndex] }] }],
    });
    const stored = response.groups[0]?.topics[0]?.partitions[0];
    await probe.observe(
      `${label}: stored`,
      `${errorsOf(response)} ${stored?.committedOffset} metadata ${stored?.metadata?.length}`,
    );
    if (stored?.committedOffset === -1) continue;
    await probe.observeErrors(`${label}: delete`, offsetDeleteApi, { groupId, topics });
  }
  await probe.observe(
    'produce to the offsets topic',
    probe.produce(OFFSETS_TOPIC, timedBatch([probe.nowMs])),
  );
  await probe.observe('trim the offsets topic', probe.trim(OFFSETS_TOPIC, 0));
}

async function groups(probe: Probe): Promise<void> {
  await awaitCoordinator(probe);
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
  const valid = {
    sessionTimeoutMs: 60_000,
    rebalanceTimeoutMs: 60_000,
    memberId: '',
    protocolType: 'test',
    protocols,
  };
  const joins = {
    ...Object.fromEntries(
      [5_999, 6_000, 1_800_000, 1_800_001].map((ms) => [`session ${ms}`, { sessionTimeoutMs: ms }]),
    ),
    'empty group id': { groupId: '' },
    'unknown member': { memberId: 'x' },
    'no protocols': { protocols: [] },
    'no protocol type': { protocolType: '' },
  };
  for (const [label, change] of Object.entries(joins)) {
    await probe.observeErrors(`join, ${label}`, joinGroupApi, {
      ...valid,
      groupId: probe.unusedName('g'),
      ...change,
    });
  }
  const active = probe.unusedName('g');
  const { memberId } = await probe.request(joinGroupApi, { ...valid, groupId: active }, 3);
  await probe.observeErrors('join, other protocol type', joinGroupApi, {
    ...valid,
    groupId: active,
    protocolType: 'other',
  });
  for (const [label, groupId] of Object.entries({ active, unknown: 'missing', unnamed: '' })) {
    for (const generationId of [1, 2]) {
      await probe.observeErrors(`heartbeat ${generationId}, ${label}`, heartbeatApi, {
        groupId,
        generationId,
        memberId,
      });
    }
    for (const version of [5, 6]) {
      const response = await probe.request(describeGroupsApi, { groups: [groupId] }, version);
      await probe.observe(
        `describe v${version}, ${label}`,
        `${errorsOf(response)} ${response.groups[0]?.groupState}`,
      );
    }
    await probe.observeErrors(`delete offsets, ${label}`, offsetDeleteApi, { groupId, topics: [] });
    await probe.observeErrors(`delete, ${label}`, deleteGroupsApi, { groupsNames: [groupId] });
  }
}
