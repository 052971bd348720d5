/** Calls the service layer of simulated brokers, as the front end of a queue protocol does. */
import { LograftError } from '#src/base/errors.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { HalfMessageError } from '#src/service/half/half-types.js';
import type { ShardService } from '#src/service/service.js';
import type { BrokerNode } from '../broker-node.js';
import { type ClientContext, KafkaClient } from '../kafka-client.js';
import { sleep } from '../tasks.js';

type Request<T> = (service: ShardService, node: BrokerNode) => Promise<T>;

const POLL_MS = 200;

export class ServiceClient {
  readonly #context: ClientContext;
  readonly #nodes: readonly BrokerNode[];
  readonly #kafka: KafkaClient;

  constructor(context: ClientContext, nodes: readonly BrokerNode[]) {
    this.#context = context;
    this.#nodes = nodes;
    this.#kafka = new KafkaClient(context, 'queues');
  }

  /** One attempt on a random node. Null if the node stops, lags behind or times out. */
  async call<T>(request: Request<T>): Promise<T | null> {
    const { world } = this.#context;
    const { node, service } = await this.#connect();
    const result = await new Promise<T | null>((resolve, reject) => {
      let isPending = true;
      const watch = () => {
        if (node.service !== service) resolve(null);
        else if (isPending) world.after(POLL_MS, watch);
      };
      watch();
      if (node.service !== service) return;
      node.turn(async () => {
        try {
          resolve(await request(service, node));
        } catch (error) {
          if (isTransient(error) || node.service !== service) resolve(null);
          else reject(error);
        }
        isPending = false;
      });
    });
    if (result === null) await sleep(world, POLL_MS);
    return result;
  }

  async retry<T>(request: Request<T>): Promise<T> {
    for (;;) {
      const result = await this.call(request);
      if (result !== null) return result;
    }
  }

  /** A broker creates a service when it accepts a connection. */
  async #connect(): Promise<{ node: BrokerNode; service: ShardService }> {
    const { world, random } = this.#context;
    for (;;) {
      await sleep(world, random.int(1, 10));
      const node = random.pick(this.#nodes);
      if (node.broker === null) continue;
      if (node.service !== null) return { node, service: node.service };
      await this.#kafka.send(node.nodeId, { api: metadataApi, version: 9, body: { topics: [] } });
    }
  }
}

/** A node whose metadata is behind may not know a queue yet, and disks get space again. */
function isTransient(error: unknown): boolean {
  if (error instanceof HalfMessageError && error.reason === 'full') return true;
  const codes = ['TIMED_OUT', 'NOT_FOUND', 'STORAGE_FULL'];
  return error instanceof LograftError && codes.includes(error.code);
}
