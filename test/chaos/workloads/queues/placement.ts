/** Finds the nodes that lead and dispatch the partitions of a queue. */
import { DELIVERY_TOPIC } from '#src/base/partition-key.js';
import { partitionFor } from '#src/coordinator/partition-for.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { withConnection } from '../../../support/security-admin.js';

export type Placement = { readonly leader: number; readonly dispatcher: number | undefined };

/** Indexed by partition. */
export async function placementsOf(address: string, queue: string): Promise<Placement[]> {
  const names = [queue, DELIVERY_TOPIC];
  const request = { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false };
  const { topics } = await withConnection(address, (to) => to.request(metadataApi, 12, request));
  const [data, state] = names.map((name) => topics.find((topic) => topic.name === name));
  if (data === undefined || state === undefined) throw new Error(`no metadata for ${names}`);
  const count = state.partitions.length;
  const first = partitionFor(data.topicId, count);
  return data.partitions.map(({ leaderId, partitionIndex }) => ({
    leader: leaderId,
    dispatcher: state.partitions[(first + partitionIndex) % count]?.leaderId,
  }));
}
