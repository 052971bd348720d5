/** The Mover with exchanges, while the bindings change or are not known. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EMPTY_IMAGE } from '#src/control/image/image.js';
import {
  applyTopologyRecord,
  type TopologyRecord,
} from '#src/control/image/topology/topology-image.js';
import type { QueueSettings } from '#src/control/image/topology/topology-types.js';
import type { MoveCause, MovePlan, PlannedMove } from '#src/delivery/moves/mover-port.js';
import { exchangeRouting } from '#src/service/amqp/exchange-routing.js';
import { FakeCluster } from './fake-cluster.js';

const vhost = '/';
const cause: MoveCause = {
  kind: 'exchange',
  target: { vhost, queue: 'jobs', exchange: 'amq.fanout', routingKey: null },
  atMs: 1_000,
  subscription: 'jobs',
  reason: 'expired',
  detail: null,
  attempts: 0,
};

class Harness extends FakeCluster {
  #image = EMPTY_IMAGE;
  readonly #routing = exchangeRouting(() => this.#image);

  constructor(settings: QueueSettings = {}) {
    super('jobs', 'a', 'b', 'c');
    const flags = { isDurable: true, isAutoDelete: false, isAdopted: false };
    const plain = { ...flags, type: 'quorum', arguments: {}, policy: null, owner: null } as const;
    for (const [name, { topicId }] of this.topics) {
      const queue = { ...plain, vhost, name, topic: name, topicId, settings };
      this.#apply({ kind: 'put-queue', queue });
    }
    const value = Buffer.from('m');
    this.log('jobs').records.push({ offset: 0, timestamp: 1, key: null, value, headers: [] });
  }

  change(kind: 'bind' | 'unbind', destination: string): void {
    const from = { vhost, source: 'amq.fanout', routingKey: '', arguments: {} };
    this.#apply({ kind, binding: { ...from, destinationType: 'queue', destination } });
  }

  plan(hasController = true): Promise<PlannedMove> {
    const mover = this.mover({ routing: this.#routing, awaitBindings: async () => hasController });
    const source = { topicId: 'jobs/', partition: 0 };
    return new Promise((resolve) => mover.plan(source, [{ offset: 0, cause }], resolve));
  }

  /** One attempt by a new leader, which then fails. */
  async attempt({ plan }: PlannedMove): Promise<void> {
    const cancel = this.mover({ routing: this.#routing }).execute(plan as MovePlan, () => {});
    await this.advance(0);
    cancel();
  }

  #apply(record: TopologyRecord): void {
    this.#image = { ...this.#image, topology: applyTopologyRecord(this.#image.topology, record) };
  }
}

test('a repeated plan keeps its targets and headers after the bindings have changed', async () => {
  const h = new Harness();
  const counts = () => ['a', 'b', 'c'].map((name) => h.values(name).length);
  for (const name of ['a', 'b']) h.change('bind', name);
  const planned = await h.plan();
  let appends = 0;
  h.fault = () => (++appends === 2 ? 'lost-request' : null);
  await h.attempt(planned);
  assert.equal(counts(), [1, 0, 0]);
  h.change('unbind', 'b');
  h.change('bind', 'c');
  await h.advance(60_000);
  await h.attempt(planned);
  assert.equal(counts(), [1, 1, 0]);
  assert.equal(h.log('b').records[0]?.headers, h.log('a').records[0]?.headers);
});

test('an unroutable dead letter stays if bindings may be missing, or at-least-once', async () => {
  assert.equal(await new Harness().plan(), { plan: null, offsets: [], gone: [0], refused: [] });
  const outdated = await new Harness().plan(false);
  const strict = await new Harness({ deadLetterStrategy: 'at-least-once' }).plan();
  for (const { gone, refused } of [outdated, strict]) assert.equal([gone, refused.length], [[], 1]);
});

test.run();
