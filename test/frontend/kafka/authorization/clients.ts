/** Connections of a super user, an ordinary user and an anonymous client to one broker. */
import * as assert from 'uvu/assert';
import { API_BY_KEY } from '#src/protocol/kafka/api-keys.js';
import { errorInfo } from '#src/protocol/kafka/errors.js';
import { createTopicsApi } from '#src/protocol/kafka/messages/create-topics.js';
import { describeAclsApi } from '#src/protocol/kafka/messages/describe-acls.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import type { Api } from '#src/protocol/kafka/schema.js';
import type { AclBinding } from '#src/security/acl/acl-binding.js';
import { encodeBinding } from '#src/security/acl/acl-codes.js';
import { type Address, KafkaConnection } from '../../../support/kafka-connection.js';
import { waitFor } from '../../../support/wait-for.js';
import { ANY_ACL, commitBody, type Fixture, newTopic, produceBody } from './rules.js';

export const PASSWORD = 'test-password';
export const SETTINGS = {
  'auto.create.topics.enable': 'true',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
};
const QUICKLY = { everyMs: 2, timeoutMs: 30_000 };

export type Clients = Readonly<Record<'admin' | 'alice' | 'anonymous', KafkaConnection>>;

export function apiNamed(name: string): Api {
  const api = [...API_BY_KEY.values()].find((each) => each.name === name);
  assert.ok(api, name);
  return api;
}

export function send(client: KafkaConnection, name: string, body: object, version?: number) {
  const api = apiNamed(name);
  return client.request(api, version ?? api.advertised.max, body as never);
}

/** The distinct errors at any depth of a response. */
export function errorsOf(response: unknown): string[] {
  const codes = JSON.stringify(response).matchAll(/"(?:e|partitionE)rrorCode":(-?[1-9]\d*)/g);
  return [...new Set(Array.from(codes, ([, code]) => errorInfo(Number(code)).name))];
}

/** Without a plain listener, a user who has no ACLs takes the anonymous client's place. */
export async function connect(sasl: Address, plain?: Address): Promise<Clients> {
  const login = async (user: string) => {
    const client = await KafkaConnection.open(sasl, user);
    await send(client, 'SaslHandshake', { mechanism: 'PLAIN' });
    const authBytes = Buffer.from(`\0${user}\0${PASSWORD}`);
    assert.equal(errorsOf(await send(client, 'SaslAuthenticate', { authBytes })), []);
    return client;
  };
  const anonymous = await (plain ? KafkaConnection.open(plain, 'anonymous') : login('nobody'));
  return { admin: await login('admin'), alice: await login('alice'), anonymous };
}

export function untilSuccess<T extends object>(what: string, call: () => Promise<T>): Promise<T> {
  const attempt = async () => {
    const response = await call();
    return errorsOf(response).length === 0 && response;
  };
  return waitFor(what, attempt, QUICKLY);
}

/** Replaces all ACLs, and waits until the broker applies them. */
export async function setAcls({ admin }: Clients, acls: readonly AclBinding[]): Promise<void> {
  const hasCount = (count: number) => async () => {
    const { resources } = await admin.request(describeAclsApi, 3, ANY_ACL);
    return resources.flatMap((resource) => resource.acls).length === count;
  };
  await send(admin, 'DeleteAcls', { filters: [ANY_ACL] });
  await waitFor('no ACLs', hasCount(0), QUICKLY);
  if (acls.length === 0) return;
  const creations = acls
    .map(encodeBinding)
    .map((acl) => ({ ...acl, resourcePatternType: acl.patternType }));
  assert.equal(errorsOf(await send(admin, 'CreateAcls', { creations })), []);
  await waitFor('the ACLs', hasCount(acls.length), QUICKLY);
}

/** Creates the internal topics. */
export async function findCoordinators(client: KafkaConnection): Promise<void> {
  for (const keyType of [0, 1]) {
    const body = { keyType, coordinatorKeys: ['first'] };
    await untilSuccess('a coordinator', () => send(client, 'FindCoordinator', body));
  }
}

let fixtures = 0;

export async function createFixture({ admin }: Clients): Promise<Fixture> {
  const name = `fixture-${fixtures++}-`;
  const { topics } = await admin.request(createTopicsApi, 7, { topics: [newTopic(name)] });
  await untilSuccess('a record', () => send(admin, 'Produce', produceBody(name)));
  await untilSuccess('an offset', () => send(admin, 'OffsetCommit', commitBody(name, 0)));
  const init = { transactionalId: name, transactionTimeoutMs: 60_000 };
  const { producerId, producerEpoch } = await untilSuccess('a producer id', () =>
    admin.request(initProducerIdApi, 5, init),
  );
  return { name, topicId: topics[0]?.topicId as string, producerId, producerEpoch };
}
