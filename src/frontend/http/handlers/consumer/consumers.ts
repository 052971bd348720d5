/**
 * The registry of this node's consumer instances. An instance exists only on the node that created
 * it, and ends when it is deleted, when it has been idle too long, or when the node stops. Each
 * principal has its own instance names, and cannot see or use those of another.
 */
import { HTTP_CONSUMER_IDLE_MS, HTTP_CONSUMERS_MAX } from '../../../../base/limits.js';
import type { HttpContext } from '../context.js';
import { Problem } from '../problem.js';
import { Consumer, type ConsumerOptions } from './consumer.js';
import type { Clock } from '../../../../base/clock.js';
import { randomUuid } from '../../../../base/uuid.js';

/** A null `name` is replaced by a generated instance id. */
export type NewConsumer = Omit<ConsumerOptions, 'instanceId'> & { readonly name: string | null };

/** How long shutdown waits for the group coordinators. */
const CLOSE_MS_MAX = 2_000;

export class Consumers {
  readonly #clock: Clock;
  readonly #consumers = new Map<string, Consumer>();
  readonly #idleMsMax: number;

  constructor(clock: Clock, idleMsMax = HTTP_CONSUMER_IDLE_MS) {
    this.#clock = clock;
    this.#idleMsMax = idleMsMax;
  }

  get size(): number {
    return this.#consumers.size;
  }

  /** Throws Problem 409 and 503. */
  create(context: HttpContext, { name, ...options }: NewConsumer): Consumer {
    const { groupId } = options;
    const instanceId = name ?? `rest-consumer-${context.nodeId}-${randomUuid()}`;
    const key = keyOf(context, groupId, instanceId);
    if (this.#consumers.has(key)) {
      const text = `group ${groupId} already has a consumer ${instanceId} on this node`;
      throw new Problem(409, 'CONSUMER_EXISTS', text);
    }
    if (this.#consumers.size >= HTTP_CONSUMERS_MAX) {
      const text = `this node has reached its limit of ${HTTP_CONSUMERS_MAX} consumer instances`;
      throw new Problem(503, 'TOO_MANY_CONSUMERS', text);
    }
    const consumer = new Consumer(context, { ...options, instanceId });
    this.#consumers.set(key, consumer);
    return consumer;
  }

  /** Throws Problem 404. */
  find(context: HttpContext, groupId: string, instanceId: string): Consumer {
    const consumer = this.#consumers.get(keyOf(context, groupId, instanceId));
    if (consumer !== undefined) return consumer;
    const text =
      `group ${groupId} has no consumer ${instanceId} on this node: an instance exists only ` +
      'for its creator, on the node that created it (its base_uri), ' +
      'and expires after five idle minutes';
    throw new Problem(404, 'UNKNOWN_CONSUMER', text);
  }

  /** Throws Problem 404. */
  async delete(context: HttpContext, groupId: string, instanceId: string): Promise<void> {
    const consumer = this.find(context, groupId, instanceId);
    this.#consumers.delete(keyOf(context, groupId, instanceId));
    await consumer.close(true);
  }

  /** Closes idle instances. */
  async expire(): Promise<void> {
    const closing: Promise<unknown>[] = [];
    const nowMs = this.#clock.monotonicMs();
    for (const [key, consumer] of this.#consumers) {
      if (consumer.isBusy || nowMs - consumer.usedAtMs < this.#idleMsMax) continue;
      this.#consumers.delete(key);
      closing.push(consumer.close(false));
    }
    await Promise.all(closing);
  }

  /** Closes all instances, waiting a bounded time for them to leave their groups. */
  async close(): Promise<void> {
    const consumers = [...this.#consumers.values()];
    this.#consumers.clear();
    const closed = Promise.all(consumers.map((consumer) => consumer.close(false)));
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise((resolve) => {
      timer = setTimeout(resolve, CLOSE_MS_MAX).unref();
    });
    await Promise.race([closed, late]);
    clearTimeout(timer);
  }
}

function keyOf({ session }: HttpContext, groupId: string, instanceId: string): string {
  return JSON.stringify([session.principal, groupId, instanceId]);
}
