/**
 * Moves committed half messages and atomic sends, with one plan at a time for each topic or lane. A
 * plan follows its decisions in the log and runs only once it is committed, which gives D7.
 */
import { asBuffer } from '../../base/as-buffer.js';
import { LograftError } from '../../base/errors.js';
import { HALF_MESSAGES_TOPIC } from '../../base/partition-key.js';
import type { LogRecord } from '../../records/records.js';
import {
  guardMover,
  MOVE_MESSAGES_MAX,
  type MoveItem,
  type Mover,
  type PlannedMove,
} from '../moves/mover-port.js';
import { takeStep } from './half-bodies.js';
import type { HalfParts } from './half-environment.js';
import { decodeBody, type HalfMessage, type StoredPlan } from './half-records.js';
import type { Outgoing } from './half-store.js';
import type { Serial } from './stored-body.js';

const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 10_000;
/** Only a label: this Mover reads by serial, from the coordinator's own log. */
const SOURCE = { topicId: HALF_MESSAGES_TOPIC, partition: 0 };

export class HalfPublisher {
  readonly refusals = new WeakMap<HalfMessage, string>();
  readonly #parts: HalfParts;
  readonly #mover: Mover;
  readonly #onSent: (token: string) => void;
  /** The topics with a step in progress, and the function that cancels it. */
  readonly #steps = new Map<string, () => void>();

  /** `onSent` is called when sends of an atomic commit have been moved. */
  constructor(parts: HalfParts, onSent: (token: string) => void) {
    this.#onSent = onSent;
    this.#parts = parts;
    const mover = parts.createMover(async (_, serials) => serials.map((s) => this.#read(s)));
    this.#mover = guardMover(mover, parts.context.guard);
  }

  start(topic: string): void {
    if (!this.#steps.has(topic)) this.#next(topic, RETRY_MS_MIN);
  }

  close(): void {
    for (const cancel of this.#steps.values()) cancel();
  }

  #read(serial: Serial): LogRecord {
    const { store, bodies } = this.#parts;
    const body = bodies.read(store.mustGetOutgoing(serial));
    if (body === null) throw new LograftError('TIMED_OUT', 'its log is unavailable');
    return { ...decodeBody(body), offset: serial };
  }

  #next(topic: string, retryMs: number): void {
    const { store, bodies } = this.#parts;
    const stored = store.plans.get(topic);
    if (stored !== undefined) return this.#execute(stored);
    const step = takeStep(store.unpublished.get(topic) ?? [], MOVE_MESSAGES_MAX);
    const items = step.filter((message) => bodies.isReadable(message)).map(itemOf);
    const commit = (planned: PlannedMove): void => this.#commit(topic, planned, retryMs);
    if (items.length === 0) this.#steps.delete(topic);
    else this.#steps.set(topic, this.#mover.plan(SOURCE, items, commit));
  }

  #commit(topic: string, { plan, offsets, gone, refused }: PlannedMove, retryMs: number): void {
    const { store, context } = this.#parts;
    const waiting = store.unpublished.get(topic);
    for (const { offset, reason } of refused) {
      const message = store.mustGetOutgoing(offset);
      if ('token' in message) continue;
      this.refusals.set(message, reason);
      // It goes behind the others, which may be for another partition.
      if (waiting?.delete(message)) waiting.add(message);
    }
    // The target was deleted, so there is no plan.
    if (gone.length > 0) return this.#finish(topic, gone);
    if (plan === null) {
      const { deadlines } = context;
      const retry = deadlines.create(() => this.#next(topic, Math.min(2 * retryMs, RETRY_MS_MAX)));
      deadlines.set(retry, context.now() + retryMs);
      return;
    }
    const stored = { topic, serials: offsets, plan: asBuffer(plan).toString('base64') };
    context.write([{ kind: 'plan', ...stored }], (error) => {
      if (error === null) this.#execute(stored);
    });
  }

  #execute({ topic, serials, plan }: StoredPlan): void {
    const cancel = this.#mover.execute(Buffer.from(plan, 'base64'), ({ returned }) => {
      const published = serials.filter((serial) => !returned.includes(serial));
      this.#finish(topic, published);
    });
    this.#steps.set(topic, cancel);
  }

  #finish(topic: string, serials: readonly Serial[]): void {
    const { store, context } = this.#parts;
    const tokens = new Set(serials.flatMap((s) => store.commits.sends.get(s)?.token ?? []));
    context.write([{ kind: 'publish', topic, serials }], (error) => {
      if (error === null) this.#next(topic, RETRY_MS_MIN);
    });
    for (const token of tokens) this.#onSent(token);
  }
}

/** An atomic send names its target and keeps its order, like a scheduled message that is due. */
function itemOf(message: Outgoing): MoveItem {
  const { serial: offset, topic } = message;
  if ('token' in message) return { offset, cause: { kind: 'due' } };
  return { offset, cause: { kind: 'commit', topic, partition: message.partition } };
}
