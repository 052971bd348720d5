/** The commands of a connection that has subscribed: RDY, FIN, REQ, TOUCH and CLS. */
import type { Prng } from '../../base/prng.js';
import type { MonotonicMs } from '../../base/units.js';
import type { Disposition } from '../../delivery/dispatcher-calls.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { Delivery } from '../../service/delivery/delivery-types.js';
import type { RegisteredConsumer } from '../../service/delivery/registered-consumer.js';
import type { Service } from '../../service/service.js';
import { formatId, ID_LENGTH, messageFrames, parseId, textFrame } from './codec.js';
import { type Command, parseCount } from './command-parser.js';
import type { ClientOptions } from './identify.js';
import { DELAY_MS_MAX, MESSAGE_TIMEOUT_MS_MAX, READY_COUNT_MAX } from './limits.js';
import { invalid } from './nsq-error.js';

const ACK: Disposition = { kind: 'ack' };
const DRAIN_POLL_MS_MAX = 100;

type Client = {
  readonly service: Service;
  readonly options: ClientOptions;
  readonly random: Prng;
  write(frames: Buffer): void;
  isCongested(): boolean;
  close(): void;
};

export class ChannelConsumer {
  readonly #client: Client;
  readonly #consumer: RegisteredConsumer;
  /** When each message in flight was sent, by id. */
  readonly #sentAtMs = new Map<string, MonotonicMs>();
  #isClosing = false;

  constructor(client: Client, subscription: Subscription) {
    const { delivery } = client.service;
    this.#client = client;
    this.#consumer = delivery.attach(subscription, {
      leaseMs: client.options.messageTimeoutMs,
      onMessages: (deliveries) => this.#send(deliveries),
      onExpired: (leases) => {
        for (const lease of leases) this.#sentAtMs.delete(formatId(lease));
      },
      onClosed: client.close,
    });
    this.#client.service.boundary.watch(
      this.#consumer.registered.then((result) => {
        if (result === 'in-use') client.close();
      }),
    );
  }

  /** Returns the response, if there is one. Throws NsqError. */
  execute(command: Command): Buffer | null {
    if (command.name === 'CLS') {
      if (this.#isClosing) throw invalid('cannot CLS in current state');
      this.#isClosing = true;
      this.#consumer.setPrefetch(0);
      this.#consumer.pause();
      return textFrame('response', 'CLOSE_WAIT');
    }
    if (command.name !== 'RDY') return this.#settle(command);
    if (this.#isClosing) return null;
    const count = parseCount(command.params[0] ?? '1', 'RDY', 'count');
    if (count > READY_COUNT_MAX) {
      throw invalid(`RDY count ${count} out of range 0-${READY_COUNT_MAX}`);
    }
    this.#consumer.setPrefetch(count);
    return null;
  }

  close(): void {
    this.#isClosing = true;
    this.#client.service.boundary.watch(this.#consumer.close());
  }

  #settle({ name, params }: Command): Buffer | null {
    if (params.length < (name === 'REQ' ? 2 : 1)) {
      throw invalid(`${name} insufficient number of params`);
    }
    const [id = '', delay = ''] = params;
    if (id.length !== ID_LENGTH) throw invalid('invalid message ID');
    const sentAtMs = this.#sentAtMs.get(id);
    let disposition = ACK;
    if (name === 'REQ') {
      const delayMs = Math.min(parseCount(delay, name, 'timeout'), DELAY_MS_MAX);
      disposition = { kind: 'release', delayMs, detail: null };
    }
    if (name !== 'TOUCH') this.#sentAtMs.delete(id);
    else if (sentAtMs !== undefined) disposition = this.#extension(sentAtMs);
    if (sentAtMs !== undefined && this.#consumer.settle(parseId(id), disposition)) return null;
    return textFrame('error', `E_${name}_FAILED ${name} ${id} failed ID not in flight`);
  }

  #extension(sentAtMs: MonotonicMs): Disposition {
    const { service, options } = this.#client;
    const leftMs = Math.floor(sentAtMs + MESSAGE_TIMEOUT_MS_MAX - service.clock.monotonicMs());
    return { kind: 'extend', leaseMs: Math.max(1, Math.min(options.messageTimeoutMs, leftMs)) };
  }

  #send(deliveries: readonly Delivery[]): void {
    const client = this.#client;
    const sampled = client.options.sampleRate === 0 ? deliveries : this.#sample(deliveries);
    const nowMs = client.service.clock.monotonicMs();
    client.write(messageFrames(sampled, (id) => this.#sentAtMs.set(id, nowMs)));
    if (!client.isCongested()) return;
    this.#consumer.pause();
    this.#resumeWhenDrained(1);
  }

  /** As in nsqd, the channel loses the messages outside the sample. */
  #sample(deliveries: readonly Delivery[]): Delivery[] {
    const { random, options } = this.#client;
    return deliveries.filter(({ partition, record: { offset } }) => {
      if (random.chance(options.sampleRate / 100)) return true;
      this.#consumer.settle({ partition, offset }, ACK);
      return false;
    });
  }

  /** Polls, because the socket layer reports only the draining of much longer queues. */
  #resumeWhenDrained(waitMs: number): void {
    this.#client.service.clock.wake(waitMs, () => {
      if (this.#isClosing) return;
      if (!this.#client.isCongested()) this.#consumer.resume();
      else this.#resumeWhenDrained(Math.min(2 * waitMs, DRAIN_POLL_MS_MAX));
    });
  }
}
