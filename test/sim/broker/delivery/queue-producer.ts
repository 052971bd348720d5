/** Sends messages with random attributes, directly and as half messages. */
import { attributeHeaders } from '#src/delivery/attributes.js';
import type { Decision } from '#src/delivery/half/half-calls.js';
import type { ClientContext } from '../kafka-client.js';
import { sleep } from '../tasks.js';
import { type QueueModel, SERIAL_HEADER, type Sent, sendViolation } from './queue-model.js';
import type { ServiceClient } from './service-client.js';

const SEND_TIMEOUT_MS = 1_500;
const CHECK_POLICY = { checkAfterMs: 1_000, checkIntervalMs: 1_000, checksMax: 2 };

export class QueueProducer {
  readonly #context: ClientContext;
  readonly #client: ServiceClient;
  readonly #model: QueueModel;
  /** The outcome of the producer's own transaction, by half message. */
  readonly #decisions = new Map<Sent, Decision>();

  constructor(context: ClientContext, client: ServiceClient, model: QueueModel) {
    this.#context = context;
    this.#client = client;
    this.#model = model;
  }

  async send(): Promise<void> {
    const { world, random, plan, ledger } = this.#context;
    const batch = Array.from({ length: random.pick([1, 1, 2, 6]) }, () => this.#compose(false));
    const contents = batch.map(({ content }) => content);
    const outcomes = await this.#client.call(({ queues }) =>
      queues.send(this.#model.plan.queue.name, contents, SEND_TIMEOUT_MS),
    );
    for (const [i, { error, partition, offset }] of (outcomes ?? []).entries()) {
      const sent = batch[i] as Sent;
      world.branch(`send-${error ?? 'ok'}`);
      if (error === 'QUEUE_FULL') expectAbsent(sent);
      if (error !== null) continue;
      ledger.acked++;
      if (sent.storedAt?.partition !== partition || sent.storedAt.offset !== offset) {
        throw sendViolation(sent, `is confirmed, but not committed at ${partition}@${offset}`);
      }
    }
    await sleep(world, random.int(0, 2 * plan.load.pauseMsMax));
  }

  /** Leaves some decisions to a check. */
  async sendHalf(): Promise<void> {
    const { world, random } = this.#context;
    const sent = this.#compose(true);
    const topic = this.#model.plan.queue.name;
    const message = { topic, partition: null, record: sent.content, policy: CHECK_POLICY };
    this.#decisions.set(sent, random.pick(['committed', 'rolled-back'] as const));
    await this.#client.retry(({ halfMessages }) => halfMessages.prepare(this.#ref(sent), message));
    await sleep(world, random.int(0, 600));
    if (random.chance(0.6)) await this.#decide(sent);
  }

  /** Ignores some, so that half messages expire. */
  async answerChecks(): Promise<void> {
    const { world, random } = this.#context;
    const checks = await this.#client.call(({ halfMessages }) =>
      halfMessages.checks(this.#model.plan.producerGroup, { countMax: 3, waitMs: 1_000 }),
    );
    for (const { id } of checks ?? []) {
      world.branch('half-checked');
      if (random.chance(0.5)) await this.#decide(this.#model.sent[Number(id)] as Sent);
    }
  }

  /** Also confirms that the earlier decisions have survived. */
  async decideAll(): Promise<void> {
    await Promise.all([...this.#decisions.keys()].map((sent) => this.#decide(sent)));
  }

  async #decide(sent: Sent): Promise<void> {
    const request = (decision: Decision) =>
      this.#client.retry(({ halfMessages }) => halfMessages.decide(this.#ref(sent), decision));
    const decision = this.#decisions.get(sent) as Decision;
    if (decision === 'committed' && sent.expected === 'absent') sent.expected = 'maybe';
    const { state } = await request(decision);
    this.#context.world.branch(`half-${state}`);
    if (state !== decision && state !== 'expired') throw sendViolation(sent, `is ${state}`);
    if (state === 'committed') sent.expected = 'present';
    else expectAbsent(sent);
    if (this.#context.random.chance(0.7)) return;
    const second = await request(state === 'committed' ? 'rolled-back' : 'committed');
    if (second.state !== state) throw sendViolation(sent, `is ${state}, then ${second.state}`);
  }

  #ref({ serial }: Sent) {
    return { group: this.#model.plan.producerGroup, id: String(serial) };
  }

  #compose(isHalf: boolean): Sent {
    const { random, plan } = this.#context;
    const serial = this.#model.sent.length;
    const sometimes = (values: readonly number[]) =>
      random.chance(this.#model.plan.attributeShare) ? random.pick(values) : undefined;
    const attributes = {
      delayMs: sometimes([1, 300, 1_200, 6_000]),
      priority: sometimes([1, 3, 4, 255]),
      ttlMs: sometimes([1, 500, 4_000]),
      group: this.#model.plan.hasSelectors && serial % 6 < 4 ? `g${serial % 6}` : undefined,
    };
    const bytes = random.int(0, random.chance(0.02) ? 9_000 : plan.load.valueBytesMax);
    const serialHeader = { key: SERIAL_HEADER, value: Buffer.from(String(serial)) };
    const content = {
      key: random.chance(0.2) ? null : Buffer.from(`k${random.int(0, plan.load.keys)}`),
      value: random.chance(0.05) ? null : Buffer.alloc(bytes, serial),
      headers: [serialHeader, ...attributeHeaders(attributes)],
    };
    const expected = isHalf ? 'absent' : 'maybe';
    const sent: Sent = { serial, content, attributes, isHalf, expected, storedAt: null };
    this.#model.sent.push(sent);
    return sent;
  }
}

function expectAbsent(sent: Sent): void {
  if (sent.storedAt !== null || sent.expected === 'present') {
    throw sendViolation(sent, 'is both accepted and refused');
  }
  sent.expected = 'absent';
}
