/** The service layer enforces ACLs without any help from a front end. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { LograftError } from '#src/base/errors.js';
import { DELIVERY_TOPIC } from '#src/base/partition-key.js';
import { type ClusterImage, EMPTY_IMAGE, type TopicImage } from '#src/control/image/image.js';
import { PersistentMap } from '#src/control/image/persistent-map.js';
import { changesOf } from '#src/control/operations.js';
import { silentLogger } from '#src/observability/logger.js';
import { type AclBinding, aclKey } from '#src/security/acl/acl-binding.js';
import { Authorizer } from '#src/service/access/authorizer.js';
import { MainService, Service, ShardService } from '#src/service/service.js';
import type { Session } from '#src/service/session.js';
import { acl, type Permission } from '../../support/acl.js';

const KEY = { topicId: 'id', partition: 0 };
const REF = { topic: 'x', name: 'x' };
/** For arguments that authorization does not read. */
const ANY = {} as never;
const QUEUE = { topicId: 'id', name: 'x', policy: {} } as never;
const TOPIC = {
  name: 'x',
  topicId: 'id',
  configs: { 'queue.enable': 'true' },
  partitions: [{}],
} as unknown as TopicImage;
const MEMBER = { groupId: 'x', clientId: 'c', topics: [], details: '' };
const BLOCKS = { blocks: Buffer.alloc(9), records: 1 };
const REACHED = new Error('reached the backend');
const ignore = (): void => {};
const reach = (): never => {
  throw REACHED;
};

class Bench {
  isCurrent = true;
  nowMs = 0;
  denials = 0;
  readonly lines: object[] = [];
  readonly shard: ShardService;
  readonly main: MainService;
  #image: ClusterImage = {
    ...EMPTY_IMAGE,
    topicsById: PersistentMap.from([['id', TOPIC]]),
    topics: PersistentMap.from([[DELIVERY_TOPIC, TOPIC]]),
  };

  constructor(principal: string | null, enabled = true) {
    const image = () => this.#image;
    const clock = { ...systemClock, monotonicMs: () => this.nowMs, after: () => ignore };
    const authorizer = new Authorizer({
      config: { enabled, superUsers: ['User:admin'], allowIfNoAcl: false },
      clock,
      logger: { ...silentLogger, warn: (fields) => this.lines.push(fields) },
      counters: { add: () => this.denials++ },
      image,
      isCurrent: () => this.isCurrent,
    });
    const trap = new Proxy({}, { get: () => reach });
    const parts = {
      authorizer,
      clock,
      image,
      batches: trap,
      transactions: trap,
      partition: () => trap,
      leader: () => trap,
    };
    const backend = new Proxy(parts, { get: (_, name) => Reflect.get(parts, name) ?? reach });
    const peer = { host: '::1', port: 1 };
    const session = { principal, listener: {}, peer, connection: { clientName: '' } } as Session;
    this.shard = new ShardService(backend as never, session);
    this.main = new MainService(backend as never, session);
  }

  setAcls(...acls: AclBinding[]): this {
    this.#image = { ...this.#image, acls: PersistentMap.from(acls.map((a) => [aclKey(a), a])) };
    return this;
  }

  async isReachedBy(call: (bench: Bench) => unknown): Promise<boolean> {
    try {
      await call(this);
      return false;
    } catch (error) {
      if (error !== REACHED && !(error instanceof LograftError)) throw error;
      return error === REACHED;
    }
  }
}

const GUARDED: readonly (readonly [string, Permission, (bench: Bench) => unknown])[] = [
  ['publish', 'WRITE TOPIC', (b) => b.main.publish(KEY, Buffer.alloc(99), 0, 99, ANY, ignore)],
  ['publishRecord', 'WRITE TOPIC', (b) => b.shard.publishRecord(KEY, ANY, ANY, ignore)],
  ['publishBlocks', 'WRITE TOPIC', (b) => b.shard.publishBlocks(KEY, BLOCKS, ANY, ignore)],
  ['sendMessage', 'WRITE TOPIC', (b) => b.shard.sendMessage('x', ANY, ignore)],
  ['queues', 'WRITE TOPIC', (b) => b.main.queues.send('x', [])],
  ['queues', 'CREATE TOPIC', (b) => b.main.queues.create({ name: 'x' })],
  ['queues', 'DELETE TOPIC', (b) => b.main.queues.delete('x')],
  ['queues', 'DELETE TOPIC', (b) => b.main.queues.unsubscribe(REF)],
  ['queues', 'DELETE TOPIC', (b) => b.main.queues.dropBacklog('x')],
  ['queues', 'DESCRIBE TOPIC', (b) => b.main.queues.countMessages('x')],
  ['queues', 'ALTER_CONFIGS TOPIC', (b) => b.main.queues.setPaused('x', true)],
  ['queues', 'DELETE GROUP', (b) => b.main.queues.unsubscribe({ topic: 't', name: 'x' })],
  ['queues', 'ALTER_CONFIGS TOPIC', (b) => b.main.queues.pause(REF)],
  ['queues', 'DESCRIBE TOPIC', (b) => b.main.queues.describe(REF)],
  ['queues', 'READ TOPIC', (b) => b.main.queues.find('x', ANY, 1)],
  ...(['subscribe', 'purge', 'seek', 'peek', 'cancel', 'redrive'] as const).map(
    (name) => ['queues', 'READ TOPIC', (b: Bench) => b.main.queues[name](REF, ANY)] as const,
  ),
  ['logs', 'READ TOPIC', (b) => b.shard.logs.read(KEY, 0, 1)],
  ['logs', 'DESCRIBE TOPIC', (b) => b.shard.logs.endOffset(KEY)],
  ['leader', 'READ TOPIC', (b) => b.main.leader(KEY).fetch(ANY, ignore)],
  ['partition', 'READ TOPIC', (b) => b.shard.partition(KEY).extent(ANY, ignore)],
  ['partition', 'READ TOPIC', (b) => b.shard.partition(KEY).onAdvance(0, ignore)],
  ['partition', 'DESCRIBE TOPIC', (b) => b.shard.partition(KEY).offsetFor(ANY, -1, ignore)],
  ['partition', 'DESCRIBE TOPIC', (b) => b.shard.partition(KEY).epochEnd(0, -1, ignore)],
  ['describeProducers', 'READ TOPIC', (b) => b.shard.describeProducers(KEY, ignore)],
  ['recordAt', 'DESCRIBE TOPIC', (b) => b.shard.recordAt({ group: KEY } as never, ignore)],
  ['deleteRecords', 'DELETE TOPIC', (b) => b.shard.deleteRecords(KEY, 0, 0, ignore)],
  ['control', 'DELETE TOPIC', (b) => b.main.control({ kind: 'deleteTopics', topics: [KEY] }, 0)],
  ['control', 'ALTER CLUSTER', (b) => b.main.control({ kind: 'createAcls', bindings: [] }, 0)],
  ['control', 'ALTER CLUSTER', (b) => b.main.control({ kind: 'deleteAcls', filters: [] }, 0)],
  ['control', 'DESCRIBE CLUSTER', (b) => b.main.control({ kind: 'describeQuorum' }, 0)],
  ['callGroup', 'DELETE GROUP', (b) => b.main.callGroup('deleteGroup', 'x', { groupId: 'x' }, 0)],
  [
    'callGroup',
    'DESCRIBE GROUP',
    (b) => b.shard.callGroup('describe', 'x', { groupId: 'x' }, ignore),
  ],
  [
    'callTransaction',
    'DESCRIBE TRANSACTIONAL_ID',
    (b) => b.shard.callTransaction('describe', { transactionalId: 'x' }, ignore),
  ],
  ['delivery', 'READ TOPIC', (b) => b.main.delivery.receive(QUEUE, { countMax: 1, waitMs: 0 })],
  [
    'halfMessages',
    'WRITE TRANSACTIONAL_ID',
    (b) => b.shard.halfMessages.describe({ group: 'x', id: 'i' }),
  ],
  [
    'atomic',
    'WRITE TOPIC',
    (b) =>
      b.shard.atomic.commit({
        sends: [{ topic: 'x', partition: 0, record: { value: null } }],
        acks: [],
      }),
  ],
  ['atomic', 'WRITE TOPIC', (b) => b.shard.atomic.release('i')],
  ['atomic', 'WRITE TOPIC', (b) => b.shard.atomic.isCommitted('i')],
  ['scheduled', 'WRITE TOPIC', (b) => b.shard.scheduled.publish({ topic: 'x' } as never)],
  ['clientGroups', 'READ GROUP', (b) => b.shard.clientGroups.join(MEMBER, ANY)],
  ['clientGroups', 'READ GROUP', (b) => b.shard.clientGroups.members('x')],
  ['clientGroups', 'READ GROUP', (b) => b.shard.clientGroups.committed('x', null)],
  ['clientGroups', 'DELETE GROUP', (b) => b.shard.clientGroups.delete('x')],
  ...(['lock', 'unlock'] as const).map(
    (name) =>
      [
        'clientGroups',
        'READ GROUP',
        (b: Bench) => b.shard.clientGroups[name]('x', 'c', []),
      ] as const,
  ),
  ...(['commit', 'reset'] as const).map(
    (name) =>
      ['clientGroups', 'READ GROUP', (b: Bench) => b.shard.clientGroups[name]('x', [])] as const,
  ),
  ['abortTransaction', 'ALTER CLUSTER', (b) => b.shard.abortTransaction(KEY, ANY, ignore)],
  ['nextProducerId', 'WRITE TOPIC', (b) => b.shard.nextProducerId()],
  ['transferLeadership', 'ALTER CLUSTER', (b) => b.shard.transferLeadership(KEY, 1, ignore)],
  ['logDir', 'DESCRIBE CLUSTER', (b) => b.shard.logDir()],
  ['status', 'DESCRIBE CLUSTER', (b) => b.shard.status()],
  ['metrics', 'DESCRIBE CLUSTER', (b) => b.main.metrics()],
  ['admin', 'ALTER CLUSTER', (b) => b.shard.admin('{}')],
];

/** These filter their result, or only give a front end the state that it needs for routing. */
const UNGUARDED = `constructor withPrincipal listGroups listTransactions image isCurrent leaders
  controllerId sent isOnThisShard wasTopicDeleted isLost afterMetadataChange unready isDiskLow
  isLowOnDisk backlogs authenticator ensureOffsetsTopic ensureTransactionsTopic
  ensurePartitionNumbers turns`.split(/\s+/);

/** Their rules are tested under test/frontend and test/delivery/trace. */
const ELSEWHERE = 'cluster connections replies routedPublisher security topology trace'.split(' ');

/** Their rules are tested with a cluster, in the other folders of test/service. */
const WITH_CLUSTER = ['destinations', 'mqttSessions', 'pubsub'];

test('every method of the service is classified', () => {
  const known = new Set([
    ...UNGUARDED,
    ...ELSEWHERE,
    ...WITH_CLUSTER,
    ...GUARDED.map(([name]) => name),
  ]);
  const methods = [Service, ShardService, MainService].flatMap(({ prototype }) =>
    Object.getOwnPropertyNames(prototype),
  );
  assert.equal(
    methods.filter((name) => !known.has(name)),
    [],
  );
});

for (const [name, permission, call] of GUARDED) {
  test(`${name} needs ${permission}`, async () => {
    const alice = new Bench('User:alice').setAcls(acl(permission, 'x'));
    const admin = new Bench('User:admin');
    alice.isCurrent = admin.isCurrent = false;
    assert.not(await alice.isReachedBy(call), 'while loading');
    assert.is(alice.denials, 0, 'loading is not a denial');
    assert.ok(await admin.isReachedBy(call), 'a super user while loading');
    alice.isCurrent = true;
    assert.ok(await alice.isReachedBy(call), 'granted');
    assert.not(await alice.setAcls().isReachedBy(call), 'revoked');
    assert.ok(await new Bench('User:alice', false).isReachedBy(call), 'without ACLs');
    assert.not(await new Bench(null, false).isReachedBy(call), 'not authenticated');
  });
}

test('a dead-letter topic is authorized when it is configured', async () => {
  const configs = { 'dead.letter.topic': 'dead' };
  const group = {
    type: 'group',
    name: 'x',
    changes: changesOf(configs),
    isReplacement: false,
  } as const;
  const op = { kind: 'alterDynamicConfigs', resources: [group], isValidateOnly: false } as const;
  const own = [acl('ALL TOPIC', 'x'), acl('ALL GROUP', 'x'), acl('ALTER CLUSTER', 'kafka-cluster')];
  const target = [acl('WRITE TOPIC', 'dead'), acl('CREATE TOPIC', 'dead')];
  const bench = new Bench('User:alice');
  for (const call of [
    () => bench.main.queues.create({ name: 'x', configs }),
    () => bench.main.queues.alter(REF, configs),
    () => bench.main.control(op, 0),
  ]) {
    for (const one of target) assert.not(await bench.setAcls(...own, one).isReachedBy(call));
    assert.ok(await bench.setAcls(...own, ...target).isReachedBy(call));
  }
});

test('group configs are authorized for subscriptions that do not exist yet', async () => {
  const bench = new Bench('User:alice');
  const set = (configs: Record<string, string>) => {
    const resources = [
      { type: 'group', name: 'new', changes: changesOf(configs), isReplacement: false },
    ] as const;
    return bench.isReachedBy(() =>
      bench.main.control({ kind: 'alterDynamicConfigs', resources, isValidateOnly: false }, 0),
    );
  };
  bench.setAcls(acl('ALL GROUP', 'new'));
  assert.ok(await set({ 'share.record.lock.duration.ms': '1000' }));
  assert.not(await set({ 'message.ttl.ms': '1' }));
  bench.setAcls(acl('ALL GROUP', 'new'), acl('ALL TOPIC', 'new'), acl('ALL TOPIC', 'dead'));
  assert.ok(await set({ 'message.ttl.ms': '1' }));
  assert.not(await set({ 'dead.letter.topic': 'dead' }));
});

test('errors are retriable while ACLs load', async () => {
  const bench = new Bench('User:alice');
  bench.isCurrent = false;
  const errors: unknown[] = [];
  bench.shard.publishRecord(KEY, ANY, ANY, (error) => errors.push(error));
  bench.shard.callGroup('heartbeat', 'x', ANY, (response) => errors.push(response?.error));
  await bench.shard.status().catch(({ code }) => errors.push(code));
  assert.equal(errors, ['NOT_LEADER', 'COORDINATOR_LOAD_IN_PROGRESS', 'TIMED_OUT']);
});

test('all denials are counted, and a bounded number are logged as printable text', () => {
  const bench = new Bench('User:a\nb');
  const { access } = bench.shard;
  for (let i = 0; i < 1_000; i++) access.authorize('READ', 'TOPIC', `t${i}`);
  assert.equal([bench.lines.length, bench.denials], [10, 1_000]);
  bench.nowMs += 10_000;
  access.authorize('READ', 'GROUP', '\u001b[2J');
  assert.equal(bench.lines.at(-1), {
    principal: 'User:a\\nb',
    client: '::1',
    operation: 'READ',
    resource: 'GROUP:\\u001b[2J',
    suppressed: 990,
  });
});

test.run();
