/** Turns each rule into checks that run against lograft or Apache Kafka. */
import * as assert from 'uvu/assert';
import { describeQuorumApi } from '#src/protocol/kafka/messages/describe-quorum.js';
import { acl, type Permission } from '../../../support/acl.js';
import type { KafkaConnection } from '../../../support/kafka-connection.js';
import { apiNamed, type Clients, createFixture, errorsOf, send, setAcls } from './clients.js';
import { type Fixture, listOffsetsBody, type Rule, rulesFor } from './rules.js';

const PLACEHOLDER = { name: '', topicId: '', producerId: 0, producerEpoch: 0 };

export const RULE_CHECKS = rulesFor(PLACEHOLDER).flatMap((rule, i) => {
  const api = apiNamed(rule.api);
  const ruleOf = (fixture: Fixture) => rulesFor(fixture)[i] as Rule;
  return [...new Set(rule.versions ?? [api.serveFrom, api.advertised.max])].map((version) => ({
    api,
    title: `${api.name} v${version} needs ${rule.needs.join(', ') || 'nothing'}`,
    run: (clients: Clients) => check(clients, ruleOf, version),
  }));
});

async function check(clients: Clients, ruleOf: (fixture: Fixture) => Rule, version: number) {
  const { admin, alice, anonymous } = clients;
  const fixture = await createFixture(clients);
  const { name } = fixture;
  const { api, needs, body, errors = [], alternative, isListing } = ruleOf(fixture);
  const allow = (need: Permission) =>
    acl(need, name, need.endsWith('TOPIC') ? { patternType: 'PREFIXED' } : {});
  const deny = (need: Permission) => ({ ...allow(need), permissionType: 'DENY' as const });
  const expectDenial = async (client: KafkaConnection, need: Permission, sent = body) => {
    const before = await stateOf(admin, name);
    const response = await send(client, api, sent, version);
    const expected = isListing ? [] : [`${allow(need).resourceType}_AUTHORIZATION_FAILED`];
    assert.equal(errorsOf(response), expected, `without ${need}`);
    assert.equal(await stateOf(admin, name), before, 'a denied request had an effect');
    if (isListing || (client === anonymous && !JSON.stringify(sent).includes(name))) {
      assert.not.match(JSON.stringify(response), name);
    }
  };

  for (const need of needs) {
    const others = needs.filter((other) => other !== need).map(allow);
    const denied = [need, alternative ?? []].flat().map(deny);
    await setAcls(clients, [...others, { ...allow(need), operation: 'ALL' }, ...denied]);
    await expectDenial(alice, need);
  }
  await setAcls(clients, needs.map(allow));
  const [first] = needs;
  if (first !== undefined) {
    await expectDenial(anonymous, first);
    await expectDenial(anonymous, first, ruleOf({ ...fixture, name: 'missing' }).body);
  }
  const response = await send(first === undefined ? anonymous : alice, api, body, version);
  const unexpected = errorsOf(response).filter((error) => !errors.some((one) => one === error));
  assert.equal(unexpected, [], 'when authorized');
  if (isListing) assert.match(JSON.stringify(response), name);
}

/** The end of the metadata log, and the fixture's topic, group and transaction. */
async function stateOf(admin: KafkaConnection, name: string): Promise<unknown> {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  const quorum = await admin.request(describeQuorumApi, 0, { topics });
  return Promise.all([
    quorum.topics[0]?.partitions[0]?.highWatermark,
    send(admin, 'ListOffsets', listOffsetsBody(name, -1)),
    send(admin, 'ListOffsets', listOffsetsBody(name, -2)),
    send(admin, 'OffsetFetch', { groups: [{ groupId: name, topics: null }], requireStable: true }),
    send(admin, 'DescribeGroups', { groups: [name] }),
    send(admin, 'DescribeTransactions', { transactionalIds: [name] }),
  ]);
}
