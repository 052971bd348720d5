/**
 * Plans and executes the moves of one state machine instance. A producer id belongs to one plan at
 * a time, and passes to the next with a higher epoch, which fences a deposed leader. Shard thread.
 */
import type { CancelTimer } from '../../base/clock.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import { describeReadError, Execution } from './execution.js';
import type { MoveEnvironment } from './move-environment.js';
import { NO_LEADER_REASON } from './move-target.js';
import {
  MOVE_MESSAGES_MAX,
  type MoveItem,
  type MovePlan,
  type MoveResult,
  type Mover,
  type PlannedMove,
} from './mover-port.js';
import { decodePlan, encodePlan, type NamedPartition, type PlanProducer } from './plan.js';
import { PlanBuilder, refusalFor } from './plan-builder.js';

const PLAN_BYTES_MAX = 1024 * 1024;
const PRODUCER_EPOCH_MAX = 0x7fff;
const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 2_000;
/** A new target elects its leader long before a refusal would be retried. */
const ELECTION_WAITS_MS = [20, 40, 80, 160, 320, 400];
/** An unreachable leader gives the same refusal, but only after a timeout. */
const ELECTION_MS_MAX = 1_000;
const NO_CONTROLLER = 'the controller is unavailable';

export class LogMover implements Mover {
  readonly #environment: MoveEnvironment;
  readonly #idleProducers: PlanProducer[] = [];
  #planCount = 0;

  constructor(environment: MoveEnvironment) {
    this.#environment = environment;
  }

  plan(
    source: PartitionKey,
    items: readonly MoveItem[],
    done: (planned: PlannedMove) => void,
  ): () => void {
    const taken = items.slice(0, MOVE_MESSAGES_MAX);
    const { clock } = this.#environment;
    const endMs = clock.wallMs() + ELECTION_MS_MAX;
    const waitsMs = [...ELECTION_WAITS_MS];
    let cancel: CancelTimer;
    const attempt = (): void => {
      cancel = this.#run(() => this.#planOrRefuse(source, taken), finish);
    };
    const finish = (planned: PlannedMove): void => {
      const waitMs = lacksOnlyLeaders(planned) ? waitsMs.shift() : undefined;
      if (waitMs === undefined || clock.wallMs() >= endMs) done(planned);
      else cancel = clock.wake(waitMs, attempt);
    };
    attempt();
    return () => cancel();
  }

  execute(bytes: MovePlan, done: (result: MoveResult) => void): () => void {
    const { clock, warn } = this.#environment;
    const plan = decodePlan(bytes);
    const { producerId, producerEpoch } = plan;
    const execution = new Execution(this.#environment, plan);
    let retryMs = RETRY_MS_MIN;
    let cancel: CancelTimer;
    const attempt = (): void => {
      cancel = this.#run(() => execution.attempt().catch((error) => this.#report(error)), finish);
    };
    const finish = (result: MoveResult | string): void => {
      if (typeof result === 'string') {
        if (retryMs === RETRY_MS_MAX) warn({ topic: plan.source.topic, reason: result });
        cancel = clock.wake(retryMs, attempt);
        retryMs = Math.min(2 * retryMs, RETRY_MS_MAX);
        return;
      }
      if (!execution.isFenced && producerEpoch < PRODUCER_EPOCH_MAX) {
        this.#idleProducers.push({ producerId, producerEpoch: producerEpoch + 1 });
      }
      done(result);
    };
    attempt();
    return () => cancel();
  }

  #run<T>(step: () => Promise<T>, done: (result: T) => void): () => void {
    let isCancelled = false;
    void this.#environment.limit(async () => {
      if (isCancelled) return;
      const result = await step();
      if (!isCancelled) done(result);
    });
    return () => {
      isCancelled = true;
    };
  }

  /** Planning changes nothing, so an exception only refuses the message that has caused it. */
  async #planOrRefuse(source: PartitionKey, items: MoveItem[]): Promise<PlannedMove> {
    try {
      return await this.#plan(source, items);
    } catch (error) {
      const reason = this.#report(error);
      if (items.length > 1) return this.#planOrRefuse(source, items.slice(0, 1));
      const refused = items.map(({ offset }) => ({ offset, reason }));
      return { plan: null, offsets: [], gone: [], refused };
    }
  }

  /** Returns the reason for a refusal or a retry. */
  #report(error: unknown): string {
    this.#environment.reportError('task', error, { task: 'move' });
    return "an unexpected error occurred; see the node's log";
  }

  async #plan({ topicId, partition }: PartitionKey, items: MoveItem[]): Promise<PlannedMove> {
    const environment = this.#environment;
    const topic = environment.topicName(topicId) ?? topicId;
    const source = { topic, topicId, partition };
    const builder = new PlanBuilder(environment, partition + this.#planCount++);
    const gone = await this.#addMessages(builder, source, items);
    // A small scheduled message must not overtake a large one that does not fit.
    const isOrdered = items[0]?.cause.kind === 'due';
    await Promise.all(
      builder.batches.map(async (batch) => {
        const sizes = builder.sizesOf(batch);
        const response = await environment.send(batch, { kind: 'check', sizes });
        if (response.kind !== 'failed') return;
        const fitting = response.fitting?.filter((index, i) => !isOrdered || index === i);
        const excess = batch.offsets.filter((_, index) => !fitting?.includes(index));
        builder.refuse(excess, refusalFor(batch.topic, response.reason));
      }),
    );
    const producer = builder.items.length === 0 ? null : await this.#takeProducer();
    if (producer === null) builder.refuse(offsetsOf(builder.items), NO_CONTROLLER);
    const refused = Array.from(builder.refusals, ([offset, reason]) => ({ offset, reason }));
    if (refused.length > 0) environment.warn({ topic, partition, ...refused[0] });
    const { items: planned, batches } = builder;
    const plan = producer && encodePlan({ ...producer, source, items: planned, batches });
    return { plan, offsets: offsetsOf(planned), gone, refused };
  }

  /** Returns the offsets that the source no longer has, or that are routed nowhere. */
  async #addMessages(
    builder: PlanBuilder,
    source: NamedPartition,
    items: readonly MoveItem[],
  ): Promise<Offset[]> {
    const { topic, topicId, partition } = source;
    // With outdated bindings, a dead letter could be dropped as unroutable.
    if (items[0]?.cause.kind === 'exchange' && !(await this.#environment.awaitBindings())) {
      builder.refuse(offsetsOf(items), NO_CONTROLLER);
      return [];
    }
    const records = await this.#environment
      .read({ topicId, partition }, offsetsOf(items), PLAN_BYTES_MAX)
      .catch(describeReadError);
    if (typeof records === 'string') {
      // One unreadable message must not hold up the others.
      if (items.length > 1) return this.#addMessages(builder, source, items.slice(0, 1));
      builder.refuse(offsetsOf(items), records);
      return [];
    }
    const gone: Offset[] = [];
    for (const [i, record] of records.entries()) {
      const { offset, cause } = items[i] as MoveItem;
      if (record === null) gone.push(offset);
      else if (!builder.add({ topic, partition, record, cause })) break;
    }
    return [...gone, ...builder.unroutable];
  }

  async #takeProducer(): Promise<PlanProducer | null> {
    const idle = this.#idleProducers.pop();
    if (idle !== undefined) return idle;
    const producerId = await this.#environment.allocateProducerId();
    return producerId === null ? null : { producerId, producerEpoch: 0 };
  }
}

function lacksOnlyLeaders({ plan, refused }: PlannedMove): boolean {
  if (plan !== null || refused.length === 0) return false;
  return refused.every(({ reason }) => reason.endsWith(NO_LEADER_REASON));
}

function offsetsOf(items: readonly MoveItem[]): Offset[] {
  return items.map(({ offset }) => offset);
}
