/** Queues over HTTP: leases, half messages, scheduled messages, and traffic that never pauses. */
import * as assert from 'uvu/assert';
import { sleep, waitFor } from '../../../support/wait-for.js';
import { type Nodes, numbered, PATIENCE, type StartWorkload } from './workload.js';

type Message = { readonly value: string; readonly receipt: string; readonly offset: number };
type Messages = { readonly messages: readonly Message[] };

const valuesOf = (messages: readonly Message[]) => messages.map(({ value }) => value);

export class Queue {
  readonly path: string;
  readonly #nodes: Nodes;

  private constructor(nodes: Nodes, name: string) {
    this.#nodes = nodes;
    this.path = `/queues/${name}`;
  }

  /** No lease expires during a test, so a second delivery is a fault. */
  static async create(nodes: Nodes, name: string): Promise<Queue> {
    const configs = { 'lease.ms': '1h', 'deduplication.window.ms': '1h' };
    await nodes.http(1, 'POST /queues', { name, configs, ifNotExists: true });
    return new Queue(nodes, name);
  }

  /** The value is also the id, so a repeated request is deduplicated. */
  send(via: number, value: string, query = ''): Promise<{ offset: number }> {
    return this.#nodes.http(via, `POST ${this.path}/messages?id=${value}${query}`, value);
  }

  async receive(via: number, query: string): Promise<readonly Message[]> {
    return (await this.#nodes.http<Messages>(via, `POST ${this.path}/receive?${query}`)).messages;
  }

  async lease(via: number, count: number): Promise<Message[]> {
    const all: Message[] = [];
    const hasAll = async () =>
      all.push(...(await this.receive(via, `wait=1s&max=${count - all.length}`))) === count;
    if (count > 0) await waitFor(`${count} messages of ${this.path}`, hasAll, PATIENCE);
    return all;
  }

  async ack(via: number, messages: readonly Message[]): Promise<void> {
    const receipts = messages.map(({ receipt }) => receipt);
    if (receipts.length === 0) return;
    await this.#nodes.http(via, `POST ${this.path}/ack`, { receipts, retry: true });
  }

  /** Consumes exactly these values, in this order. */
  async expect(via: number, values: readonly string[]): Promise<void> {
    const messages = await this.lease(via, values.length);
    assert.equal(valuesOf(messages), values);
    await this.ack(via, messages);
  }

  async expectEmpty(): Promise<void> {
    assert.equal(valuesOf(await this.receive(1, 'wait=500&max=10')), []);
  }
}

/** Each step leaves one message acknowledged, one leased and one waiting. */
export const leases: StartWorkload = async (nodes) => {
  const queue = await Queue.create(nodes, 'jobs');
  let held: Message[] = [];
  return {
    async step(via, n) {
      // Without `retry`, this fails unless the lease is still valid.
      for (const { receipt } of held) await nodes.http(via, `POST ${queue.path}/ack`, { receipt });
      for (const kind of ['acked', 'leased', 'waiting']) await queue.send(via, `${kind}${n}`);
      if (n > 0) await queue.send(via, `acked${n - 1}`);
      await queue.expect(via, [...(n > 0 ? [`waiting${n - 1}`] : []), `acked${n}`]);
      held = await queue.lease(via, 1);
      assert.equal(valuesOf(held), [`leased${n}`]);
    },
    async finish(steps) {
      await queue.expect(1, [`waiting${steps - 1}`]);
      await queue.expectEmpty();
    },
  };
};

/** Sends and consumes through all nodes in turn, also while one is being replaced. */
export const steadyQueue: StartWorkload = async (nodes) => {
  const { path } = await Queue.create(nodes, 'steady');
  const delivered = new Set<string>();
  const acked = new Set<string>();
  const repeated: string[] = [];
  let [sent, turn, isSending, isClosed] = [0, 0, true, false];
  /** Null if the node is down or the outcome is unknown. */
  const attempt = async (line: string, body?: unknown) => {
    const response = await nodes.tryHttp((turn++ % 3) + 1, line, body).catch(() => null);
    return response?.status === 200 || response?.status === 201 ? response.text : null;
  };
  const running = (async () => {
    for (; !isClosed; await sleep(50)) {
      if (isSending && (await attempt(`POST ${path}/messages?id=m${sent}`, `m${sent}`))) sent++;
      const text = await attempt(`POST ${path}/receive?max=10&lease=2s`);
      for (const { value, receipt } of text ? (JSON.parse(text) as Messages).messages : []) {
        if (acked.has(value)) repeated.push(value);
        delivered.add(value);
        if (await attempt(`POST ${path}/ack`, { receipt })) acked.add(value);
      }
    }
  })();
  nodes.closers.push(() => {
    isClosed = true;
    return running;
  });
  return {
    async step() {
      const before = acked.size;
      await waitFor('progress', () => acked.size > before, PATIENCE);
    },
    async finish() {
      isSending = false;
      const isComplete = () => numbered('m', sent).every((value) => delivered.has(value));
      await waitFor('every acknowledged send', isComplete, PATIENCE);
      assert.equal(repeated, []);
    },
  };
};

/** Each step decides the two messages that the previous one prepared. */
export const halfMessages: StartWorkload = async (nodes) => {
  const queue = await Queue.create(nodes, 'halves');
  const path = '/producer-groups/shop/half-messages';
  return {
    async step(via, n) {
      for (const id of [`kept${n}`, `dropped${n}`]) {
        await nodes.http(via, `PUT ${path}/${id}?topic=halves&checkAfter=1h`, id);
      }
      if (n > 1) {
        const reversal = await nodes.tryHttp(via, `POST ${path}/dropped${n - 2}/commit`);
        assert.is(reversal.status, 409, reversal.text);
        await nodes.http(via, `POST ${path}/kept${n - 2}/commit`);
      }
      if (n === 0) return;
      await nodes.http(via, `POST ${path}/dropped${n - 1}/rollback`);
      await nodes.http(via, `POST ${path}/kept${n - 1}/commit`);
      await queue.expect(via, [`kept${n - 1}`]);
    },
    finish: () => queue.expectEmpty(),
  };
};

/** Some messages become due a few steps later, and the others stay scheduled to the end. */
export const scheduledMessages: StartWorkload = async (nodes) => {
  const queue = await Queue.create(nodes, 'scheduled');
  const dueAtMs = new Map<string, number>();
  const takeDue = async (via: number) => {
    const messages = await queue.receive(via, 'max=100');
    for (const { value } of messages) {
      assert.ok(Date.now() >= (dueAtMs.get(value) ?? Number.NaN), `${value} is early or repeated`);
      dueAtMs.delete(value);
    }
    await queue.ack(via, messages);
  };
  return {
    async step(via, n) {
      dueAtMs.set(`soon${n}`, Date.now() + 3_000);
      await queue.send(via, `soon${n}`, '&delay=3s');
      await queue.send(via, `late${n}`, '&delay=1d');
      await takeDue(via);
    },
    async finish(steps) {
      await sleep(Math.max(0, ...[...dueAtMs.values()].map((atMs) => atMs - Date.now())));
      const rest = await queue.lease(1, dueAtMs.size);
      assert.equal(valuesOf(rest).sort(), [...dueAtMs.keys()].sort());
      await queue.expectEmpty();
      const peek = `GET ${queue.path}/messages?state=scheduled&max=100`;
      const { messages } = await nodes.http<Messages>(2, peek);
      assert.equal(valuesOf(messages), numbered('late', steps));
    },
  };
};
