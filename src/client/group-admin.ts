/** Reads and changes a consumer group from outside, through its coordinator. */
import { LograftError } from '../base/errors.js';
import { ERROR } from '../protocol/kafka/errors.js';
import { describeGroupsApi } from '../protocol/kafka/messages/describe-groups.js';
import { offsetCommitApi } from '../protocol/kafka/messages/offset-commit.js';
import { offsetFetchApi } from '../protocol/kafka/messages/offset-fetch.js';
import type { DecodedFields } from '../protocol/kafka/schema.js';
import { printable } from '../base/printable.js';
import { type KafkaClient, retrying } from './client.js';
import { throwIfError } from './errors.js';

const TIMEOUT_MS = 15_000;

export type DescribedGroup = DecodedFields<
  typeof describeGroupsApi.response.fields
>['groups'][number];

export type PartitionOffset = {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
};

/** The group's members and committed offsets. An unknown group has the state `Dead`. */
export async function inspectGroup(client: KafkaClient, group: string) {
  return retrying(performance.now() + TIMEOUT_MS, async () => {
    const address = await client.coordinatorOf(group);
    const connection = await client.toAddress(address);
    const descriptions = await connection.request(describeGroupsApi, { groups: [group] });
    const described = descriptions.groups[0] as DescribedGroup;
    // An unknown group can still have committed offsets.
    const code = described.errorCode;
    if (code !== ERROR.GROUP_ID_NOT_FOUND) throwIfError(code, `group ${group}`);
    const body = await connection.request(offsetFetchApi, {
      groupId: group,
      topics: null,
      groups: [{ groupId: group, topics: null }],
    });
    const result = body.groups[0] ?? body;
    throwIfError(result.errorCode, `offsets of group ${group}`);
    const coordinator = `${address.host}:${address.port}`;
    return { described, offsets: result.topics, coordinator };
  });
}

/** Commits without joining, which the coordinator only allows for a group without members. */
export async function commitOffsets(
  client: KafkaClient,
  group: string,
  offsets: readonly PartitionOffset[],
): Promise<void> {
  const topics = [...new Set(offsets.map(({ topic }) => topic))].map((name) => ({
    name,
    partitions: offsets
      .filter(({ topic }) => topic === name)
      .map(({ partition, offset }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedMetadata: '',
      })),
  }));
  const request = { groupId: group, generationIdOrMemberEpoch: -1, memberId: '', topics };
  await retrying(performance.now() + TIMEOUT_MS, async () => {
    const connection = await client.toAddress(await client.coordinatorOf(group));
    const response = await connection.request(offsetCommitApi, request);
    for (const { name, partitions } of response.topics) {
      for (const { partitionIndex, errorCode } of partitions) {
        if (errorCode === ERROR.UNKNOWN_MEMBER_ID) throw groupNotEmpty(group);
        throwIfError(errorCode, `commit ${name}-${partitionIndex}`);
      }
    }
  });
}

export function groupNotEmpty(group: string): LograftError {
  return new LograftError(
    'INVALID_REQUEST',
    `group ${printable(group)} has members: stop them first`,
  );
}
