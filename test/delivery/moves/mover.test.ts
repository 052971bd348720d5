/** The Mover: headers, repeated plans, and targets that cannot take a message. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LograftError } from '#src/base/errors.js';
import { headersOf, readDeadLetter } from '#src/delivery/moves/move-headers.js';
import type { MoveCause, MoveResult, PlannedMove } from '#src/delivery/moves/mover-port.js';
import { TOPIC_ROUTING } from '#src/delivery/moves/routing.js';
import { FakeCluster, text } from './fake-cluster.js';

const DONE = { gone: [], returned: [] };
const requester = { principal: 'User:ann', host: '127.0.0.1' };
const redrive = (topic: string | null = null): MoveCause => ({ kind: 'redrive', topic, requester });
const deadLetter = (topic = 'dead'): MoveCause => ({
  kind: 'dead-letter',
  topic,
  subscription: 'workers',
  reason: 'rejected',
  detail: 'no such user',
  attempts: 3,
});

class Harness extends FakeCluster {
  current = this.mover();

  constructor(...values: string[]) {
    super('jobs', 'dead');
    for (const value of values) this.put('jobs', value);
  }

  put(topic: string, value: string, headers: Record<string, string> = {}): void {
    const { records } = this.log(topic);
    const fields = { key: null, value: Buffer.from(value), headers: headersOf('', headers) };
    records.push({ offset: records.length, timestamp: 1, ...fields });
  }

  plan(offsets: number[], cause = deadLetter(), from = 'jobs'): Promise<PlannedMove> {
    const source = { topicId: `${from}/`, partition: 0 };
    const items = offsets.map((offset) => ({ offset, cause }));
    return new Promise((resolve) => this.current.plan(source, items, resolve));
  }

  execute({ plan }: PlannedMove): Promise<MoveResult> {
    assert.ok(plan);
    return new Promise((resolve) => this.current.execute(plan, resolve));
  }

  async move(...request: Parameters<Harness['plan']>): Promise<void> {
    assert.equal(await this.execute(await this.plan(...request)), DONE);
  }

  async refusal(...request: Parameters<Harness['plan']>): Promise<string> {
    const { plan, refused } = await this.plan(...request);
    assert.is(plan, null);
    return refused[0]?.reason ?? '';
  }

  lastHeaders(topic: string): string[] {
    const headers = this.log(topic).records.at(-1)?.headers ?? [];
    return headers.map(({ key, value }) => `${key.replace('lograft-', '')}=${text(value)}`);
  }
}

test('a dead letter has its cause and real origin but no delay or TTL, and returns', async () => {
  const h = new Harness('other');
  h.put('jobs', 'a', {
    trace: 't',
    'lograft-id': '7',
    'lograft-delay-ms': '5',
    'lograft-deliver-at': '5',
    'lograft-ttl-ms': '5',
    'lograft-origin-topic': 'forged',
  });
  await h.move([1]);
  const origin = 'origin-topic=jobs origin-partition=0 origin-offset=1 origin-subscription=workers';
  assert.is(
    h.lastHeaders('dead').join(' '),
    `trace=t id=7 moved=dead-letter ${origin} dead-letter-reason=rejected ` +
      'dead-letter-detail=no such user dead-letter-attempts=3 dead-letter-path=jobs',
  );
  const [letter] = h.log('dead').records;
  assert.is(letter?.timestamp, h.nowMs);
  assert.equal(readDeadLetter(letter?.headers ?? []), {
    reason: 'rejected',
    detail: 'no such user',
    attempts: 3,
    origin: { topic: 'jobs', partition: 0, offset: 1, subscription: 'workers' },
  });
  await h.move([0], redrive(), 'dead');
  assert.equal(h.values('jobs'), ['other', 'a', 'a']);
  assert.is(h.lastHeaders('jobs').join(' '), `trace=t id=7 moved=redrive ${origin} redrives=1`);
  assert.is(h.producerIds, 1);
});

for (const fault of ['lost-request', 'lost-response', 'late', null] as const) {
  test(`a new leader repeats a plan without a duplicate (first attempt: ${fault})`, async () => {
    const h = new Harness('a', 'b', 'c');
    const planned = await h.plan([0, 1]);
    h.fault = () => fault;
    const deposed = h.execute(planned);
    await h.advance(0);
    h.fault = () => null;
    h.current = h.mover();
    assert.equal(await h.execute(planned), DONE);
    await h.move([2]);
    h.deliverLate();
    await h.advance(50);
    await deposed;
    assert.equal(h.values('dead'), ['a', 'b', 'c']);
  });
}

test('a repeat that retention has shortened waits for the commit of the original', async () => {
  const h = new Harness('a', 'b');
  const planned = await h.plan([0, 1, 5]);
  assert.equal(planned.gone, [5]);
  await h.execute(planned);
  h.log('jobs').records[0] = null;
  h.log('dead').replica.highWatermark = 0;
  const repeat = h.execute(planned);
  assert.is(await Promise.race([repeat, h.advance(0)]), undefined);
  h.log('dead').replica.highWatermark = 2;
  await h.advance(50);
  assert.equal(await repeat, { gone: [0], returned: [] });
  assert.equal(h.values('dead'), ['a', 'b']);
});

test('a missing, full or compacted target refuses, and a deleted one returns', async () => {
  const h = new Harness('a');
  const planned = await h.plan([0]);
  h.log('dead').freeBytes = 0;
  assert.is(await h.refusal([0]), 'cannot move to topic dead: the queue is full');
  h.topics.delete('dead');
  assert.match(await h.refusal([0]), 'does not exist');
  h.create('dead', { isKeyRequired: true });
  assert.match(await h.refusal([0]), 'needs a key');
  assert.equal(await h.execute(planned), { gone: [], returned: [0] });
  assert.equal(h.values('dead'), []);
});

test('a message at the size limit moves alone, unless the target has a lower limit', async () => {
  const h = new Harness('x'.repeat(100_000), 'small');
  assert.equal((await h.plan([0, 1])).offsets, [0]);
  h.create('dead', { batchBytesMax: 1_000_000 });
  h.log('dead').freeBytes = 1_000;
  assert.equal((await h.plan([0, 1])).offsets, [1]);
  h.create('dead', { batchBytesMax: 1_000 });
  const { offsets, refused } = await h.plan([0, 1]);
  assert.equal(offsets, [1]);
  assert.match(refused[0]?.reason ?? '', 'max.message.bytes is 1000');
});

test('a cycle stops after 16 moves, and a topic outside it takes the message', async () => {
  const h = new Harness('a');
  for (let round = 0; round < 8; round++) {
    await h.move([round]);
    await h.move([round], deadLetter('jobs'), 'dead');
  }
  assert.match(await h.refusal([8]), 'dead-letter cycle');
  h.create('parked');
  await h.move([8], deadLetter('parked'));
  assert.equal(h.values('parked'), ['a']);
});

test('a redrive is authorized for the topic that each message names', async () => {
  const h = new Harness();
  h.create('payments');
  h.current = h.mover({ mayWrite: (_, topic) => topic === 'jobs' });
  for (const topic of ['payments', 'absent', 'jobs']) {
    h.put('dead', topic, { 'lograft-origin-topic': topic, 'lograft-origin-partition': '99' });
  }
  h.put('dead', 'plain');
  assert.match(await h.refusal([0], redrive(), 'dead'), 'WRITE permission');
  assert.match(await h.refusal([1], redrive(), 'dead'), 'WRITE permission');
  assert.match(await h.refusal([3], redrive(), 'dead'), 'no origin');
  await h.move([0, 1, 2, 3], redrive(), 'dead');
  await h.move([3], redrive('jobs'), 'dead');
  assert.equal([h.values('jobs'), h.values('payments')], [['jobs', 'plain'], []]);
});

test('a message with several targets reaches each once, or none', async () => {
  const h = new Harness('a');
  h.create('audit');
  const route = () => ['dead', 'audit', 'dead'].map((topic) => ({ topic, partition: null }));
  h.current = h.mover({ routing: { ...TOPIC_ROUTING, route } });
  h.log('audit').freeBytes = 0;
  assert.match(await h.refusal([0]), 'audit');
  h.log('audit').freeBytes = Infinity;
  await h.move([0]);
  assert.equal([h.values('dead'), h.values('audit')], [['a'], ['a']]);
});

test('an unreadable source or an unavailable controller drops nothing', async () => {
  const h = new Harness('a', 'b');
  h.current = h.mover({ read: () => Promise.reject(new LograftError('CORRUPT', 'bad CRC')) });
  const refused = [{ offset: 0, reason: 'cannot read the message: bad CRC' }];
  assert.equal(await h.plan([0, 1]), { plan: null, offsets: [], gone: [], refused });
  h.current = h.mover({ allocateProducerId: async () => null });
  assert.match(await h.refusal([0]), 'controller');
});

test.run();
