/** Classic consumer groups. Requests reach the right coordinator from a connection on any shard. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { deleteGroupsApi } from '#src/protocol/kafka/messages/delete-groups.js';
import { describeGroupsApi } from '#src/protocol/kafka/messages/describe-groups.js';
import { findCoordinatorApi } from '#src/protocol/kafka/messages/find-coordinator.js';
import { heartbeatApi } from '#src/protocol/kafka/messages/heartbeat.js';
import { joinGroupApi } from '#src/protocol/kafka/messages/join-group.js';
import { leaveGroupApi } from '#src/protocol/kafka/messages/leave-group.js';
import { listGroupsApi } from '#src/protocol/kafka/messages/list-groups.js';
import { OPERATIONS_UNKNOWN } from '#src/protocol/kafka/messages/metadata.js';
import { offsetCommitApi } from '#src/protocol/kafka/messages/offset-commit.js';
import { offsetDeleteApi } from '#src/protocol/kafka/messages/offset-delete.js';
import { offsetFetchApi } from '#src/protocol/kafka/messages/offset-fetch.js';
import { syncGroupApi } from '#src/protocol/kafka/messages/sync-group.js';
import { waitFor } from '../../../support/wait-for.js';
import { type BrokerClient, only } from './kit.js';
import type { Plane } from './plane.js';

const GROUPS = Array.from({ length: 6 }, (_, i) => `readers-${i}`);
const TOPIC = 'read-by-groups';

export function testGroups({ client }: Plane): void {
  const member = { memberId: 'nobody', generationId: 1 };

  test('groups: there is no coordinator before the offsets topic exists', async () => {
    await client.createTopic(TOPIC, 2);
    const group = { groupId: 'first', ...member };
    const beat = await client.connection.request(heartbeatApi, 3, group);
    assert.is(beat.errorCode, ERROR.NOT_COORDINATOR);
    const sync = await client.connection.request(syncGroupApi, 3, { ...group, assignments: [] });
    assert.is(sync.errorCode, ERROR.NOT_COORDINATOR);
    const join = await joinAs(client, 'first', '');
    assert.is(join.errorCode, ERROR.NOT_COORDINATOR);
    const fetched = await offsetsOf(client, 'first');
    assert.is(fetched.errorCode, ERROR.NOT_COORDINATOR);
    const leave = { groupId: 'first', members: [{ memberId: 'nobody' }] };
    const left = await client.connection.request(leaveGroupApi, 3, leave);
    assert.is(left.errorCode, ERROR.NOT_COORDINATOR);
    const committed = await commit(client, 'first', { ...member, offset: 1 });
    assert.equal(committed, [ERROR.NOT_COORDINATOR]);
    const described = await client.connection.request(describeGroupsApi, 4, { groups: ['first'] });
    assert.is(only(described.groups).errorCode, ERROR.NOT_COORDINATOR);
    assert.equal(await deleteGroups(client, ['first']), [['first', ERROR.NOT_COORDINATOR]]);
    assert.equal(await deleteOffset(client, 'first', 0), [ERROR.NOT_COORDINATOR]);
    const listed = await client.connection.request(listGroupsApi, 4, { statesFilter: [] });
    assert.equal([listed.errorCode, listed.groups], [ERROR.NONE, []]);
  });

  test('groups: FindCoordinator makes the offsets topic and answers several keys', async () => {
    await waitFor('coordinators', async () => {
      const body = { keyType: 0, coordinatorKeys: GROUPS };
      const answer = await client.connection.request(findCoordinatorApi, 4, body);
      assert.equal(
        answer.coordinators.map(({ key }) => key),
        GROUPS,
      );
      return answer.coordinators.every(({ errorCode, nodeId }) => errorCode === 0 && nodeId === 1);
    });
    const other = await client.connection.request(findCoordinatorApi, 2, { key: 'x', keyType: 2 });
    assert.is(other.errorCode, ERROR.INVALID_REQUEST);
  });

  test('groups: join, sync, commit, fetch, leave, in every group', async () => {
    await Promise.all(GROUPS.map((groupId) => liveAndLeave(client, groupId)));
  });

  test('groups: all shards list and describe theirs', async () => {
    const listed = await client.connection.request(listGroupsApi, 4, { statesFilter: [] });
    assert.equal(listed.groups.map(({ groupId }) => groupId).sort(), GROUPS);
    await checkTypes(client);
    const described = await client.connection.request(describeGroupsApi, 5, { groups: GROUPS });
    const describedIds = described.groups.map(({ groupId }) => groupId);
    assert.equal(describedIds, GROUPS);
    assert.ok(described.groups.every(({ groupState }) => groupState === 'Empty'));
    await checkOperations(client);
    await checkMissing(client);
  });

  test('groups: OffsetDelete and DeleteGroups on empty groups', async () => {
    const [first = '', ...others] = GROUPS;
    assert.equal(await deleteOffset(client, first, 0), [ERROR.NONE, ERROR.NONE]);
    const unknown = ERROR.UNKNOWN_TOPIC_OR_PARTITION;
    assert.equal(await deleteOffset(client, first, 9), [ERROR.NONE, unknown]);
    assert.equal(await deleteOffset(client, first, 0, 'nowhere'), [ERROR.NONE, unknown]);
    assert.equal(await deleteOffset(client, 'nobody', 0), [ERROR.GROUP_ID_NOT_FOUND]);
    assert.equal(await deleteOffset(client, 'nobody', 0, 'nowhere'), [ERROR.GROUP_ID_NOT_FOUND]);
    const { topics } = await offsetsOf(client, first);
    assert.ok(topics.every((t) => t.partitions.every((p) => p.committedOffset === -1)));
    const named = [...others, 'nobody', ...others];
    assert.equal(await deleteGroups(client, named), [
      ...others.map((groupId) => [groupId, ERROR.NONE]),
      ['nobody', ERROR.GROUP_ID_NOT_FOUND],
    ]);
    assert.equal(await deleteGroups(client, []), []);
    const { groups } = await client.connection.request(listGroupsApi, 4, { statesFilter: [] });
    assert.equal(groups.map(({ groupId }) => groupId).join(), first);
  });
}

async function checkTypes(client: BrokerClient): Promise<void> {
  const listed = async (...typesFilter: string[]) => {
    const { groups } = await client.connection.request(listGroupsApi, 5, { typesFilter });
    return groups.map(({ groupType }) => groupType);
  };
  const classic = GROUPS.map(() => 'classic');
  assert.equal(await listed(), classic);
  assert.equal(await listed('Classic', 'share'), classic);
  assert.equal(await listed('consumer'), []);
}

/** What a client may do is told where it is asked for: all there is, as Kafka without ACLs. */
async function checkOperations(client: BrokerClient): Promise<void> {
  for (const [includeAuthorizedOperations, told] of [
    [true, 3400],
    [false, OPERATIONS_UNKNOWN],
  ] as const) {
    const body = { groups: GROUPS, includeAuthorizedOperations };
    const { groups } = await client.connection.request(describeGroupsApi, 5, body);
    assert.ok(groups.every(({ authorizedOperations }) => authorizedOperations === told));
  }
}

/** What a version of DescribeGroups says of a group that does not exist. */
async function checkMissing(client: BrokerClient): Promise<void> {
  for (const [version, code, message] of [
    [5, ERROR.NONE, null],
    [6, ERROR.GROUP_ID_NOT_FOUND, 'Group nobody not found.'],
  ] as const) {
    const told = await client.connection.request(describeGroupsApi, version, {
      groups: ['nobody'],
    });
    const { errorCode, errorMessage, groupState } = only(told.groups);
    assert.equal([errorCode, errorMessage, groupState], [code, message, 'Dead']);
  }
}

async function liveAndLeave(client: BrokerClient, groupId: string): Promise<void> {
  const asked = await waitFor(`the coordinator of ${groupId}`, async () => {
    const answer = await joinAs(client, groupId, '');
    return answer.errorCode === ERROR.COORDINATOR_LOAD_IN_PROGRESS ? null : answer;
  });
  assert.is(asked.errorCode, ERROR.MEMBER_ID_REQUIRED);
  const { memberId } = asked;
  const joined = await joinAs(client, groupId, memberId);
  assert.is(joined.errorCode, ERROR.NONE);
  assert.is(joined.leader, memberId);
  assert.equal(
    joined.members.map((m) => [m.memberId, m.metadata.toString()]),
    [[memberId, 'what I read']],
  );
  const { generationId } = joined;
  const assignment = Buffer.from(`the part of ${groupId}`);
  const member = { groupId, generationId, memberId };
  const assignments = [{ memberId, assignment }];
  const synced = await client.connection.request(syncGroupApi, 3, { ...member, assignments });
  assert.equal([synced.errorCode, synced.assignment], [ERROR.NONE, assignment]);
  const told = await client.connection.request(describeGroupsApi, 5, { groups: [groupId] });
  assert.is(only(only(told.groups).members).clientHost, '/127.0.0.1');
  const beat = await client.connection.request(heartbeatApi, 3, member);
  assert.is(beat.errorCode, ERROR.NONE);
  const stale = await client.connection.request(heartbeatApi, 3, { ...member, generationId: 99 });
  assert.is(stale.errorCode, ERROR.ILLEGAL_GENERATION);
  await commitAndFetch(client, groupId, { memberId, generationId });
  assert.equal(await deleteGroups(client, [groupId]), [[groupId, ERROR.NON_EMPTY_GROUP]]);
  const read = [ERROR.NONE, ERROR.GROUP_SUBSCRIBED_TO_TOPIC];
  assert.equal(await deleteOffset(client, groupId, 0), read);
  const leave = { groupId, members: [{ memberId }] };
  const left = await client.connection.request(leaveGroupApi, 3, leave);
  assert.is(only(left.members).errorCode, ERROR.NONE);
  const gone = await client.connection.request(heartbeatApi, 3, member);
  assert.is(gone.errorCode, ERROR.UNKNOWN_MEMBER_ID);
}

type Member = { readonly memberId: string; readonly generationId: number };

async function commitAndFetch(
  client: BrokerClient,
  groupId: string,
  member: Member,
): Promise<void> {
  assert.equal(await commit(client, groupId, { ...member, offset: 42 }), [ERROR.NONE]);
  const wrong = await commit(client, groupId, { ...member, generationId: 7, offset: 43 });
  assert.equal(wrong, [ERROR.ILLEGAL_GENERATION]);
  const nowhere = await commit(client, groupId, { ...member, offset: 1, topic: 'nowhere' });
  assert.equal(nowhere, [ERROR.UNKNOWN_TOPIC_OR_PARTITION]);
  const both = [
    [0, 42],
    [1, -1],
  ];
  assert.equal(positionsIn((await offsetsOf(client, groupId)).topics), both);
  const question = { groupId, topics: [{ name: TOPIC, partitionIndexes: [0, 1, 0] }] };
  const ask = async (groups: (typeof question)[]) => {
    const answer = await client.connection.request(offsetFetchApi, 8, { topics: null, groups });
    return positionsIn(only(answer.groups).topics);
  };
  assert.equal(await ask([question]), both);
  assert.equal(await ask([question, question]), [[0, 42]], 'named twice: all that is stored');
}

type Positions = readonly {
  readonly partitions: readonly {
    readonly partitionIndex: number;
    readonly committedOffset: number;
  }[];
}[];

function positionsIn(topics: Positions): number[][] {
  return topics.flatMap(({ partitions }) =>
    partitions.map(({ partitionIndex, committedOffset }) => [partitionIndex, committedOffset]),
  );
}

function joinAs(client: BrokerClient, groupId: string, memberId: string) {
  return client.connection.request(joinGroupApi, 5, {
    ...{ groupId, memberId, protocolType: 'consumer' },
    ...{ sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000 },
    protocols: [{ name: 'range', metadata: Buffer.from('what I read') }],
  });
}

async function commit(
  client: BrokerClient,
  groupId: string,
  options: Member & { readonly offset: number; readonly topic?: string },
): Promise<number[]> {
  const { memberId, generationId, offset, topic = TOPIC } = options;
  const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: null }];
  const answer = await client.connection.request(offsetCommitApi, 7, {
    ...{ groupId, memberId, generationIdOrMemberEpoch: generationId },
    topics: [{ name: topic, partitions }],
  });
  return answer.topics.flatMap((t) => t.partitions.map(({ errorCode }) => errorCode));
}

function offsetsOf(client: BrokerClient, groupId: string) {
  const topics = [{ name: TOPIC, partitionIndexes: [0, 1] }];
  return client.connection.request(offsetFetchApi, 7, { groupId, topics });
}

async function deleteGroups(client: BrokerClient, groupsNames: readonly string[]) {
  const { results } = await client.connection.request(deleteGroupsApi, 2, { groupsNames });
  return results.map(({ groupId, errorCode }) => [groupId, errorCode]);
}

/** Code of the answer, then of the partition. */
async function deleteOffset(
  client: BrokerClient,
  groupId: string,
  partitionIndex: number,
  name = TOPIC,
) {
  const topics = [{ name, partitions: [{ partitionIndex }] }];
  const answer = await client.connection.request(offsetDeleteApi, 0, { groupId, topics });
  const codes = answer.topics.flatMap((t) => t.partitions.map(({ errorCode }) => errorCode));
  return [answer.errorCode, ...codes];
}
