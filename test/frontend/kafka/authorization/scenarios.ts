/** Authorization beyond single denials. Each scenario holds for lograft and for Apache Kafka. */
import * as assert from 'uvu/assert';
import { consumerGroupHeartbeatApi } from '#src/protocol/kafka/messages/consumer-group-heartbeat.js';
import { createAclsApi } from '#src/protocol/kafka/messages/create-acls.js';
import { createTopicsApi } from '#src/protocol/kafka/messages/create-topics.js';
import { deleteAclsApi } from '#src/protocol/kafka/messages/delete-acls.js';
import { describeGroupsApi } from '#src/protocol/kafka/messages/describe-groups.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { offsetFetchApi } from '#src/protocol/kafka/messages/offset-fetch.js';
import { TRANSACTIONAL_BIT } from '#src/records/batch.js';
import { encodeBinding } from '#src/security/acl/acl-codes.js';
import { acl } from '../../../support/acl.js';
import { waitFor } from '../../../support/wait-for.js';
import { type Clients, createFixture, errorsOf, send, setAcls } from './clients.js';
import { ANY_ACL, commitBody, fetchBody, type Fixture, newTopic, produceBody } from './rules.js';

export const TOPIC_DENIED = ['TOPIC_AUTHORIZATION_FAILED'];

export const SCENARIOS: Record<string, (clients: Clients, fixture: Fixture) => Promise<void>> = {
  'repeated produce requests follow ACL changes and hosts': async (clients, { name }) => {
    for (const host of ['127.0.0.2', '127.0.0.1', '127.0.0.2']) {
      await setAcls(clients, [acl('WRITE TOPIC', name, { host })]);
      for (let i = 0; i < 3; i++) {
        const response = await send(clients.alice, 'Produce', produceBody(name));
        assert.equal(errorsOf(response), host === '127.0.0.1' ? [] : TOPIC_DENIED);
      }
    }
  },

  'WRITE on a topic allows idempotence, but no transactional batch': async (clients, fixture) => {
    const { name } = fixture;
    await setAcls(clients, [acl('WRITE TOPIC', name)]);
    const init = { transactionalId: null, transactionTimeoutMs: 0 };
    assert.equal(errorsOf(await send(clients.alice, 'InitProducerId', init)), []);
    await send(clients.alice, 'Produce', produceBody(name));
    const body = produceBody(name, { ...fixture, baseSequence: 0, attributes: TRANSACTIONAL_BIT });
    const response = await send(clients.alice, 'Produce', body);
    assert.equal(errorsOf(response), ['TRANSACTIONAL_ID_AUTHORIZATION_FAILED']);
  },

  'READ does not allow fetching as a replica': async (clients, fixture) => {
    await setAcls(clients, [acl('READ TOPIC', fixture.name)]);
    const body = { ...fetchBody(fixture), replicaId: 2, replicaState: { replicaId: 2 } };
    for (const version of [12, 17]) {
      assert.equal(errorsOf(await send(clients.alice, 'Fetch', body, version)), TOPIC_DENIED);
    }
  },

  'only the allowed topics of a request are created': async (clients, { name }) => {
    await setAcls(clients, [acl('CREATE TOPIC', `${name}b`)]);
    const body = { topics: [name, `${name}b`, `${name}c`].map(newTopic) };
    const { topics } = await clients.alice.request(createTopicsApi, 7, body);
    assert.equal(
      topics
        .map((topic) => `${topic.name} ${topic.errorCode} ${topic.topicConfigErrorCode}`)
        .sort(),
      [`${name} 29 0`, `${name}b 0 29`, `${name}c 29 0`],
    );
  },

  'offsets are committed and listed per topic': async (clients, { name: groupId }) => {
    const { name } = await createFixture(clients);
    await setAcls(clients, [acl('READ GROUP', groupId), acl('READ TOPIC', name)]);
    const topics = [groupId, name, 'missing'].flatMap((topic) => commitBody(topic, 7).topics);
    const committed = await send(clients.alice, 'OffsetCommit', { groupId, topics });
    assert.equal(errorsOf(committed), TOPIC_DENIED);
    const offsetsOf = async (user: keyof Clients) => {
      const all = await clients[user].request(offsetFetchApi, 7, { groupId, topics: null });
      return all.topics.map(({ partitions }) => partitions[0]?.committedOffset).sort();
    };
    assert.equal([await offsetsOf('alice'), await offsetsOf('admin')], [[7], [0, 7]]);
  },

  'a regex is assigned only topics that the member may describe': async (clients, fixture) => {
    const { name: groupId, topicId } = fixture;
    await createFixture(clients);
    await setAcls(clients, [acl('READ GROUP', groupId), acl('READ TOPIC', groupId)]);
    const member = { groupId, memberId: 'member', memberEpoch: 0, rebalanceTimeoutMs: 5_000 };
    const assigned = await waitFor('an assignment', async () => {
      const body = { ...member, subscribedTopicRegex: 'fixture.*', topicPartitions: [] };
      const response = await clients.alice.request(consumerGroupHeartbeatApi, 1, body);
      member.memberEpoch = response.memberEpoch;
      return response.assignment?.topicPartitions.length ? response.assignment : null;
    });
    assert.equal(assigned.topicPartitions, [{ topicId, partitions: [0] }]);
    await setAcls(clients, [acl('READ GROUP', groupId)]);
    const described = await send(clients.alice, 'ConsumerGroupDescribe', { groupIds: [groupId] });
    assert.equal(errorsOf(described), TOPIC_DENIED);
  },

  'authorized operations include the implied ones': async (clients, { name }) => {
    const granted = ['WRITE TOPIC', 'READ GROUP', 'ALTER CLUSTER'] as const;
    await setAcls(
      clients,
      granted.map((permission) => acl(permission, name)),
    );
    const metadata = await clients.alice.request(metadataApi, 9, {
      topics: [{ name }],
      includeClusterAuthorizedOperations: true,
      includeTopicAuthorizedOperations: true,
    });
    const query = { groups: [name], includeAuthorizedOperations: true };
    const { groups } = await clients.alice.request(describeGroupsApi, 5, query);
    assert.is(metadata.topics[0]?.topicAuthorizedOperations, 0b1_0001_0000);
    assert.is(groups[0]?.authorizedOperations, 0b1_0000_1000);
    assert.is(metadata.clusterAuthorizedOperations, 0b1_1000_0000);
  },

  'MATCH deletes every ACL that applies to a name': async (clients) => {
    const prefixed = acl('READ TOPIC', 'a', { patternType: 'PREFIXED' });
    await setAcls(clients, [prefixed, ...['*', 'ab', 'abc'].map((one) => acl('READ TOPIC', one))]);
    const filters = [{ ...ANY_ACL, resourceNameFilter: 'ab', patternTypeFilter: 2 }];
    const { filterResults } = await clients.admin.request(deleteAclsApi, 3, { filters });
    const deleted = filterResults[0]?.matchingAcls.map(({ resourceName }) => resourceName);
    assert.equal(deleted?.sort(), ['*', 'a', 'ab']);
  },

  'an invalid ACL does not fail the others': async ({ admin }) => {
    const creations = ['', 'valid'].map((name) => encodeBinding(acl('READ TOPIC', name)));
    const { results } = await admin.request(createAclsApi, 3, { creations });
    assert.equal(results.map(errorsOf), [['INVALID_REQUEST'], []]);
  },
};
