/** A queue of one partition on a lograft cluster, with a chosen placement of its dispatcher. */
import { createClient } from '#src/queue-client/create-client.js';
import { awaitSettled, retry } from '../../peers/kafka-calls.js';
import { httpUrlsOf } from '../../peers/lograft.js';
import type { Cluster } from '../../peers/system.js';
import { newTopicName } from '../topic.js';

export const QUEUE_ID = 'QUEUE';
/** No lease expires during a run, so every redelivery is a lost lease. */
const CONFIGS = { 'lease.ms': '10m' };

export type Received = {
  readonly receipt: string;
  readonly value: string;
};
type Depth = { readonly available: number; readonly scheduled: number; readonly leased: number };
type Placement = { readonly leaderId: number; readonly dispatcherId: number };

export class Queue {
  readonly name = newTopicName(QUEUE_ID);
  readonly cluster: Cluster;
  readonly #clients;
  #dispatcherId = 0;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.#clients = httpUrlsOf(cluster).map((urls) => createClient({ urls }));
  }

  /** Placement follows from the random topic id, so queues are created until one fits. */
  static open(cluster: Cluster, dispatcher: 'on-leader' | 'on-follower'): Promise<Queue> {
    return retry(`a queue with its dispatcher ${dispatcher}`, async () => {
      const queue = new Queue(cluster);
      await queue.#request(1, 'POST', '/queues', { name: queue.name, configs: CONFIGS });
      await queue.receive(1, 1, 0);
      const { leaderId, dispatcherId } = await queue.#placement();
      queue.#dispatcherId = dispatcherId;
      if ((leaderId === dispatcherId) === (dispatcher === 'on-leader')) return queue;
      await queue.close();
      throw new Error(`node ${leaderId} leads, and node ${dispatcherId} dispatches`);
    });
  }

  /** Waits until a restarted node has its roles back. */
  restoredPlacement(): Promise<Placement> {
    return retry('the preferred dispatcher', async () => {
      const placement = await this.#placement();
      if (placement.dispatcherId === this.#dispatcherId) return placement;
      throw new Error(`node ${placement.dispatcherId} dispatches`);
    });
  }

  /** Waits for the preferred leader. Only the dispatcher's node has the subscription's metrics. */
  async #placement(): Promise<Placement> {
    const [view] = await awaitSettled(this.cluster.bootstrap, this.name);
    const sample = new RegExp(`^lograft_subscription_in_flight\\{.*"${this.name}"`, 'm');
    return retry(`the dispatcher of ${this.name}`, async () => {
      const pages = await Promise.all(
        httpUrlsOf(this.cluster).map(async (url) => (await fetch(`${url}/metrics`)).text()),
      );
      const dispatcherId = pages.findIndex((page) => sample.test(page)) + 1;
      if (view === undefined || dispatcherId === 0) throw new Error('no node reports it');
      return { leaderId: view.leaderId, dispatcherId };
    });
  }

  nodesExcept(nodeId: number): number[] {
    return this.#clients.map((_, index) => index + 1).filter((id) => id !== nodeId);
  }

  async send(nodeId: number, messages: readonly object[]): Promise<void> {
    await this.#post(nodeId, 'messages', messages);
  }

  async receive(nodeId: number, max: number, wait: number): Promise<Received[]> {
    return (await this.#post<{ messages: Received[] }>(nodeId, 'receive', { max, wait })).messages;
  }

  /** Rejects if a lease has ended. */
  async ack(nodeId: number, messages: readonly Received[]): Promise<void> {
    const receipts = messages.map(({ receipt }) => receipt);
    if (receipts.length > 0) await this.#post(nodeId, 'ack', { receipts });
  }

  depth(): Promise<Depth> {
    return this.#request(1, 'GET', `/queues/${this.name}/subscriptions/${this.name}`);
  }

  /** Kills a node, and times until another has delivered and settled a waiting message. */
  async failOver(nodeId: number): Promise<{ pauseMs: number; messages: Received[] }> {
    const [survivor = 0] = this.nodesExcept(nodeId);
    const startMs = performance.now();
    this.cluster.kill(nodeId);
    const messages = await retry('a delivery after the kill', async () => {
      const received = await this.receive(survivor, 1, 1_000);
      if (received.length === 0) throw new Error('nothing was delivered');
      return received;
    });
    await this.ack(survivor, messages);
    return { pauseMs: performance.now() - startMs, messages };
  }

  async close(): Promise<void> {
    await this.#request(1, 'DELETE', `/queues/${this.name}`);
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  #post<T>(nodeId: number, route: string, body: unknown): Promise<T> {
    return this.#request(nodeId, 'POST', `/queues/${this.name}/${route}`, body);
  }

  #request<T>(nodeId: number, method: string, path: string, body?: unknown): Promise<T> {
    const client = this.#clients[nodeId - 1];
    if (client === undefined) throw new Error(`there is no node ${nodeId}`);
    return client.request(method, path, body);
  }
}
