/** The controller's decisions on users, ACLs and quotas. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { decide } from '#src/control/controller/decide.js';
import { applyDelta } from '#src/control/image/delta.js';
import { type ClusterImage, EMPTY_IMAGE } from '#src/control/image/image.js';
import { decodeImage, encodeImage } from '#src/control/image/image-codec.js';
import { PersistentMap } from '#src/control/image/persistent-map.js';
import { decodeRecord, encodeRecord } from '#src/control/image/records.js';
import { ACLS_MAX } from '#src/control/limits.js';
import { isControlMessage } from '#src/control/message-check.js';
import type { Outcome } from '#src/control/operations.js';
import type { ScramChange, SecurityOp } from '#src/control/security-operations.js';
import {
  type AclBinding,
  type AclFilter,
  aclKey,
  matchesFilter,
} from '#src/security/acl/acl-binding.js';
import type { QuotaEntity } from '#src/security/quota/quota-entity.js';
import { isSecretRecord } from '#src/security/secret-records.js';
import * as samples from '../../formats/security-samples.js';
import { decisionContext, imageHash } from '../fixtures.js';
import { bindingOf, credentialOf, MECHANISM } from '../security-fixtures.js';

const context = decisionContext();
let image: ClusterImage;
let requests = 0;

test.before.each(() => {
  image = { ...EMPTY_IMAGE, featureLevel: 3 };
});

/** Returns each item's error. A shard that starts from a snapshot must reach the same image. */
function run(op: SecurityOp, requestId = `request-${requests++}`): Outcome['error'][] {
  assert.ok(isControlMessage({ kind: 'request', requestId, op }));
  const decision = decide(image, requestId, op, context);
  const records = structuredClone(decision.values.map(decodeRecord));
  const [from, to] = [image.appliedOffset, decision.image.appliedOffset];
  const shard = applyDelta(decodeImage(encodeImage(image)), { kind: 'records', from, to, records });
  image = decision.image;
  assert.is(imageHash(shard), imageHash(image));
  return (decision.value as Outcome[]).map(({ error }) => error);
}

const alterUsers = (...changes: Partial<ScramChange>[]) =>
  run({
    kind: 'alterUsers',
    changes: changes.map((one) => ({
      name: 'a',
      mechanism: MECHANISM,
      credential: credentialOf(1),
      ...one,
    })),
  });

test('everything is refused below feature level 3', () => {
  image = { ...image, featureLevel: 2 };
  for (const op of samples.operations) assert.equal(run(op), ['UNSUPPORTED_VERSION']);
  assert.is(image.appliedOffset, 0);
});

test('the changes of one user fail together, and other users are unaffected', () => {
  assert.equal(alterUsers({}, { name: 'b' }, {}), ['DUPLICATE_RESOURCE', null]);
  assert.equal(alterUsers({}, { mechanism: null }), ['UNSUPPORTED_SASL_MECHANISM']);
  assert.equal(alterUsers({ credential: null }), ['RESOURCE_NOT_FOUND']);
  const unacceptable: Partial<ScramChange>[] = [
    { name: '' },
    { name: 'é'.repeat(257) },
    { mechanism: 'SCRAM-SHA-512' },
    { credential: { ...credentialOf(1), iterations: 4_095 } },
    { credential: { ...credentialOf(1), salt: Buffer.alloc(129) } },
  ];
  for (const change of unacceptable) assert.equal(alterUsers(change), ['UNACCEPTABLE_CREDENTIAL']);
  assert.equal([...image.users.keys()], ['b']);
});

const setKeys = (...keys: (string | null)[]) =>
  run({ kind: 'alterUsers', changes: keys.map((secretKey) => ({ name: 'a', secretKey })) });

test('a secret key survives a new password, and is deleted with its user', () => {
  alterUsers({});
  setKeys('één');
  alterUsers({ credential: credentialOf(2) });
  const stored = { [MECHANISM]: credentialOf(2), secretKey: 'één', createdOffset: 0 };
  assert.equal(image.users.get('a'), stored);
  alterUsers({ credential: null });
  assert.is(image.users.size, 0);
});

test('a user may have only a secret key, which must be valid', () => {
  assert.equal(setKeys(null), ['RESOURCE_NOT_FOUND']);
  assert.equal(setKeys('x', null), ['DUPLICATE_RESOURCE']);
  for (const key of ['', 'é'.repeat(257)]) assert.equal(setKeys(key), ['UNACCEPTABLE_CREDENTIAL']);
  assert.is(image.appliedOffset, 0);
  assert.equal([setKeys('k'.repeat(512)), image.users.size], [[null], 1]);
  assert.equal([setKeys(null), image.users.size], [[null], 0]);
});

test('an initial user never replaces a user, and does not return after its deletion', () => {
  const users = ['a', 'b'].map((name) => ({ name, credentials: { [MECHANISM]: credentialOf(2) } }));
  alterUsers({});
  const { clusterSecret } = image;
  run({ kind: 'storeInitialUsers', users });
  assert.equal(
    users.map(({ name }) => image.users.get(name)?.[MECHANISM]),
    [1, 2].map(credentialOf),
  );
  alterUsers({ credential: null }, { name: 'b', credential: null });
  assert.equal(run({ kind: 'storeInitialUsers', users }), [null, null]);
  assert.is(image.users.size, 0);
  assert.ok(clusterSecret !== null && image.clusterSecret === clusterSecret);
});

test('invalid bindings are refused one by one', () => {
  const changes: Partial<AclBinding>[] = [
    { host: '::1' },
    { resourceName: '' },
    { resourceType: 'CLUSTER' },
    { principal: 'alice' },
    { host: 'localhost' },
  ];
  const bindings = changes.map((change) => ({ ...bindingOf('t'), ...change }));
  assert.equal(run({ kind: 'createAcls', bindings }), [null, ...Array(4).fill('INVALID_REQUEST')]);
  assert.is(image.acls.size, 1);
});

test('filters select by pattern type', () => {
  const bindings: AclBinding[] = [
    bindingOf('ab'),
    bindingOf('*'),
    bindingOf('a'),
    { ...bindingOf('a'), patternType: 'PREFIXED' },
  ];
  const select = (filter: Partial<AclFilter>) =>
    [...bindings.keys()].filter((i) =>
      matchesFilter({ ...bindingOf('ab'), ...filter }, bindings[i] as AclBinding),
    );
  assert.equal(select({}), [0]);
  assert.equal(select({ patternType: 'MATCH' }), [0, 1, 3]);
  assert.equal(select({ patternType: null, resourceName: 'a' }), [2, 3]);
  assert.equal(select({ resourceName: null, operation: null }), [0, 1, 2]);
  assert.equal(select({ operation: 'ALL' }), []);
});

test('a delayed retry does not undo a revocation', () => {
  const bindings = [bindingOf('t')];
  run({ kind: 'createAcls', bindings });
  run({ kind: 'createAcls', bindings }, 'retried');
  run({ kind: 'deleteAcls', filters: [...bindings, ...bindings] });
  run({ kind: 'createAcls', bindings }, 'retried');
  assert.is(image.acls.size, 0);
});

test('the number of ACLs and the size of a deletion are bounded', () => {
  const all = Array.from({ length: ACLS_MAX }, (_, i) => bindingOf(`t${i}`));
  const full = { ...image, acls: PersistentMap.from(all.map((one) => [aclKey(one), one])) };
  const operations: SecurityOp[] = [
    { kind: 'createAcls', bindings: ['t1', 'new'].map(bindingOf) },
    { kind: 'deleteAcls', filters: [bindingOf('t1'), { ...bindingOf(''), resourceName: null }] },
  ];
  for (const op of operations) {
    const outcomes = decide(full, 'id', op, context).value as Outcome[];
    assert.equal(
      outcomes.map(({ error }) => error),
      [null, 'POLICY_VIOLATION'],
    );
  }
});

test('only enforced quotas with valid values are stored', () => {
  const set = (entity: QuotaEntity, key: string, value: number | null, isValidateOnly = false) =>
    run({
      kind: 'alterQuotas',
      entries: [{ entity, changes: [{ key, value }] }],
      isValidateOnly,
    })[0];
  const user = { user: null };
  const errors = [
    ...[0, -1, 1.5, NaN, Infinity].map((value) => set(user, 'producer_byte_rate', value)),
    ...['request_percentage', 'connection_creation_rate', '__proto__'].map((key) =>
      set(user, key, 1),
    ),
    ...[{}, { user: '' }, { ip: null }].map((entity) => set(entity, 'max_connections', 1)),
    ...[{ ip: 'host' }, { ...user, ip: null }].map((ip) => set(ip, 'connection_creation_rate', 1)),
  ];
  assert.equal([...new Set(errors)], ['INVALID_REQUEST']);
  assert.is(set(user, 'request_percentage', null), null);
  assert.is(set(user, 'consumer_byte_rate', 1, true), null);
  set(user, 'max_connections', 2);
  assert.equal([...image.quotas.values()], [{ entity: user, values: { max_connections: 2 } }]);
  set(user, 'max_connections', null);
  assert.is(image.quotas.size, 0);
});

test('tools recognize the records that hold secrets', () => {
  const secret = [...samples.records, samples.secretKeyRecord].filter((record) =>
    isSecretRecord(encodeRecord(record)),
  );
  assert.equal(
    secret.map(({ kind }) => kind),
    ['cluster-secret', 'scram-user', 'scram-user'],
  );
});

test.run();
