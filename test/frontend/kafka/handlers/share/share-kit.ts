/** A topic and a share group of the same name on the in-process cluster. */
import * as assert from 'uvu/assert';
import { KafkaClient } from '#src/client/client.js';
import { RESOURCE_GROUP } from '#src/frontend/kafka/handlers/configs/config-codes.js';
import { createTopicsApi } from '#src/protocol/kafka/messages/create-topics.js';
import { describeShareGroupOffsetsApi } from '#src/protocol/kafka/messages/describe-share-offsets.js';
import { shareGroupHeartbeatApi } from '#src/protocol/kafka/messages/share-group-heartbeat.js';
import type { TestCluster } from '#src/testing/start-cluster.js';
import { alterConfig } from '../../../../support/alter-config.js';
import { parseAddress } from '../../../../support/kafka-client.js';
import { KafkaConnection } from '../../../../support/kafka-connection.js';
import { ShareSessionClient } from '../../../../support/share-session.js';
import { errorsOf, send, untilSuccess } from '../../authorization/clients.js';
import { newTopic, produceBody } from '../../authorization/rules.js';

type Message = { value: string; key?: string; headers?: Record<string, string> };

let kits = 0;

/** Node 1 leads all partitions. The group starts at the earliest offset unless `configs` differ. */
export async function shareKit(
  cluster: Pick<TestCluster, 'brokers' | 'clock' | 'settle'>,
  configs: Record<string, string> = {},
  partitions = [0],
) {
  const name = `share-${kits++}`;
  const connect = (nodeId = 1) =>
    KafkaConnection.open(parseAddress(cluster.brokers[nodeId - 1] as string), name);
  const admin = await connect();
  const configure = (key: string, value: string) =>
    alterConfig(cluster.brokers[0] as string, key, value, {
      resourceType: RESOURCE_GROUP,
      resourceName: name,
    });
  for (const entry of Object.entries({ 'share.auto.offset.reset': 'earliest', ...configs }))
    assert.is(await configure(...entry), 'NONE');
  const assignments = partitions.map((partitionIndex) => ({ partitionIndex, brokerIds: [1] }));
  const topics = [{ ...newTopic(name), numPartitions: -1, assignments }];
  const topicId = (await admin.request(createTopicsApi, 7, { topics })).topics[0]
    ?.topicId as string;
  await cluster.settle();

  const coordinator = async () => {
    const client = new KafkaClient({ bootstrap: cluster.brokers.map(parseAddress) });
    return KafkaConnection.open(
      await client.coordinatorOf(name).finally(() => client.close()),
      name,
    );
  };
  return {
    name,
    topicId,
    admin,
    configure,
    coordinator,
    member: async (nodeId = 1) =>
      new ShareSessionClient(await connect(nodeId), name, topicId, partitions),
    /** Writes one batch. */
    async produce(messages: readonly (string | Message)[], partition = 0) {
      const records = messages.map((message) => recordOf(message, cluster.clock.now()));
      const body = produceBody(name, { records });
      for (const data of body.topicData[0]?.partitionData ?? []) data.index = partition;
      await untilSuccess('the batch', () => send(admin, 'Produce', body));
    },
    async heartbeat(memberId: string, memberEpoch: number) {
      const subscribedTopicNames = memberEpoch === 0 ? [name] : null;
      return (await coordinator()).request(shareGroupHeartbeatApi, 1, {
        groupId: name,
        memberId,
        memberEpoch,
        subscribedTopicNames,
      });
    },
    /** The errors of a request to the coordinator. */
    errors: async (api: string, body: object) =>
      errorsOf(await send(await coordinator(), api, { groupId: name, ...body })).join(),
    /** The start offset and lag of each partition. */
    async offsets() {
      const { groups } = await (await coordinator()).request(describeShareGroupOffsetsApi, 1, {
        groups: [{ groupId: name, topics: null }],
      });
      return groups[0]?.topics[0]?.partitions.map(({ startOffset, lag }) => [startOffset, lag]);
    },
  };
}

function recordOf(message: string | Message, timestamp: number) {
  const {
    value,
    key,
    headers = {},
  }: Message = typeof message === 'string' ? { value: message } : message;
  return {
    key: key === undefined ? null : Buffer.from(key),
    value: Buffer.from(value),
    headers: Object.entries(headers).map(([key, text]) => ({ key, value: Buffer.from(text) })),
    timestamp,
  };
}
