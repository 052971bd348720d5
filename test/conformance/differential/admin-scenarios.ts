/** Differential scenarios for the errors of topic and partition administration. */
import { ZERO_UUID } from '#src/base/uuid.js';
import { alterReassignmentsApi } from '#src/protocol/kafka/messages/alter-reassignments.js';
import { createPartitionsApi } from '#src/protocol/kafka/messages/create-partitions.js';
import { createTopicsApi } from '#src/protocol/kafka/messages/create-topics.js';
import { deleteTopicsApi } from '#src/protocol/kafka/messages/delete-topics.js';
import { electLeadersApi } from '#src/protocol/kafka/messages/elect-leaders.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { errorsOf, type NewTopic, newTopic, type Probe, TIMEOUT_MS as timeoutMs } from './probe.js';

export const ADMIN_SCENARIOS = { create, delete: deletion, partitions };

const UNKNOWN_ID = 'abcdefghijklmnopqrstuA';

function assigned(...entries: [partition: number, ...brokerIds: number[]][]): Partial<NewTopic> {
  const assignments = entries.map(([partitionIndex, ...brokerIds]) => ({
    partitionIndex,
    brokerIds,
  }));
  return { numPartitions: -1, replicationFactor: -1, assignments };
}

function describe(probe: Probe, name: string) {
  return probe.request(metadataApi, {
    topics: [{ name, topicId: ZERO_UUID }],
    allowAutoTopicCreation: false,
  });
}

async function create(probe: Probe): Promise<void> {
  const existing = await probe.createTopic({}, probe.unusedName('__a.b'));
  const send = (name: string, ...changes: Partial<NewTopic>[]): Promise<void> => {
    const topics = changes.map((change) => ({ ...newTopic('validated'), ...change }));
    return probe.observeErrors(name, createTopicsApi, { topics, validateOnly: true });
  };
  const literal = [
    '',
    '.',
    '..',
    '...',
    '-',
    '__',
    'a b',
    'a/b',
    'é',
    '__cluster_metadata',
    '__transaction_state',
  ];
  const names = {
    ...Object.fromEntries(literal.map((name) => [`'${name}'`, name])),
    existing,
    colliding: existing.replace('.', '_'),
    'of 249 characters': 'x'.repeat(249),
    'of 250 characters': 'x'.repeat(250),
  };
  for (const [label, name] of Object.entries(names)) {
    await send(`name ${label}`, { name });
    const [topic] = (await describe(probe, name)).topics;
    await probe.observe(
      `metadata ${label}`,
      topic?.errorCode === 0 ? `internal ${topic.isInternal}` : errorsOf(topic),
    );
  }
  for (const numPartitions of [-2, -1, 0, 1_000, 2 ** 31 - 1])
    await send(`${numPartitions} partitions`, { numPartitions });
  for (const replicationFactor of [-2, -1, 0, 2, 32_767])
    await send(`${replicationFactor} replicas`, { replicationFactor });
  await send('no partitions and no replicas', { numPartitions: 0, replicationFactor: 0 });
  await send('repeated name', {}, {});
  await send('assignment', assigned([1, 1], [0, 1]));
  await send('assignment with a gap', assigned([0, 1], [2, 1]));
  await send('assignment repeats a partition', assigned([0, 1], [0, 1]));
  await send('assignment repeats a broker', assigned([0, 1, 1]));
  await send('assignment to an unknown broker', assigned([0, 9]));
  await send('assignment to no broker', assigned([0]));
  await send('assignment and count', { ...assigned([0, 1]), numPartitions: 1 });
}

async function deletion(probe: Probe): Promise<void> {
  type Ref = { name?: string; topicId?: string };
  const cases: Record<string, (name: string, topicId: string) => Ref[]> = {
    'by name': (name) => [{ name }],
    'by id': (_, topicId) => [{ topicId }],
    'name and id': (name, topicId) => [{ name, topicId }],
    'neither name nor id': () => [{}],
    'repeated name': (name) => [{ name }, { name }],
    'repeated id': (_, topicId) => [{ topicId }, { topicId }],
    'unknown name': () => [{ name: 'missing' }],
    'illegal name': () => [{ name: 'a b' }],
    'unknown id': () => [{ topicId: UNKNOWN_ID }],
  };
  for (const [label, refs] of Object.entries(cases)) {
    const name = await probe.createTopic({}, probe.unusedName('__user').padEnd(249, 'x'));
    const topicId = (await describe(probe, name)).topics[0]?.topicId ?? ZERO_UUID;
    const topics = refs(name, topicId).map((ref) => ({ name: null, topicId: ZERO_UUID, ...ref }));
    await probe.observeErrors(label, deleteTopicsApi, { topics, timeoutMs });
  }
}

async function partitions(probe: Probe): Promise<void> {
  const name = await probe.createTopic();
  const valid = { name, count: 2, assignments: null };
  const placed = (...lists: number[][]) => [
    { ...valid, assignments: lists.map((brokerIds) => ({ brokerIds })) },
  ];
  const requests = {
    ...Object.fromEntries([-1, 0, 1, 2].map((count) => [`to ${count}`, [{ ...valid, count }]])),
    'unknown topic': [{ ...valid, name: 'missing' }],
    'repeated topic': [valid, valid],
    assigned: placed([1]),
    'no assignment': placed(),
    'too many assignments': placed([1], [1]),
    'unknown broker': placed([9]),
  };
  for (const [label, topics] of Object.entries(requests)) {
    await probe.observeErrors(`grow ${label}`, createPartitionsApi, {
      topics,
      timeoutMs,
      validateOnly: true,
    });
  }
  const targets = [
    ['existing', name, 0],
    ['unknown partition', name, 5],
    ['unknown topic', 'missing', 0],
  ] as const;
  for (const [label, topic, partitionIndex] of targets) {
    for (const electionType of [0, 1]) {
      const topicPartitions = [{ topic, partitions: [partitionIndex] }];
      await probe.observeErrors(`election ${electionType} ${label}`, electLeadersApi, {
        electionType,
        topicPartitions,
      });
    }
    for (const replicas of [null, [], [1], [1, 1], [9]]) {
      const topics = [{ name: topic, partitions: [{ partitionIndex, replicas }] }];
      await probe.observeErrors(
        `move ${label} to ${JSON.stringify(replicas)}`,
        alterReassignmentsApi,
        { topics },
      );
    }
  }
}
