/**
 * A Kafka client on the simulated network: routing, retries, and requests that arrive late, arrive
 * twice or lose their response. Each request in flight has its own connection.
 */
import type { Prng } from '#src/base/prng.js';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { decodeResponse, encodeRequestFrame } from '#src/protocol/kafka/frame.js';
import { findCoordinatorApi } from '#src/protocol/kafka/messages/find-coordinator.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import type { Api, DecodedFields, EncodableFields, Fields } from '#src/protocol/kafka/schema.js';
import type { PeerWires, WireEnd, WireOwner } from '#src/testing/peer-wires.js';
import { TOPIC } from '../node-config.js';
import { Violation, type World } from '../world.js';
import type { BrokerPlan } from './broker-plan.js';
import type { CommittedLog } from './committed-log.js';
import type { AtomicModel } from './delivery/atomic-model.js';
import type { QueueModel } from './delivery/queue-model.js';
import type { Ledger } from './ledger.js';
import { kafkaPortOf } from './stream-network.js';
import { sleep } from './tasks.js';

/** What all clients of a run share. */
export type ClientContext = {
  readonly world: World;
  readonly plan: BrokerPlan;
  readonly random: Prng;
  readonly wires: PeerWires;
  readonly ledger: Ledger;
  readonly logs: readonly CommittedLog[];
  readonly queues: QueueModel | null;
  readonly atomic: AtomicModel | null;
  phase: 'faults' | 'healed' | 'stopped';
};

export type Call<Q extends Fields, S extends Fields> = {
  readonly api: Api<Q, S>;
  readonly version: number;
  readonly body: EncodableFields<Q>;
};

/** The leader of a partition, or a coordinator. */
export type Target = number | { readonly keyType: number; readonly key: string };
type Result = { readonly errorCode: number };

const CLIENT_HOST = 0;
const REQUEST_TIMEOUT_MS = 1_200;
const BACKOFF_MS_MAX = 300;
const LENGTH_BYTES = 4;

export class KafkaClient {
  /** Set when a broker may still receive a request that the caller no longer waits for. */
  hasStrayRequests = false;
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #idle = new Map<number, WireEnd>();
  readonly #routes = new Map<Target, number>();

  constructor(context: ClientContext, name: string) {
    this.#context = context;
    this.#name = name;
  }

  anyNode(): number {
    return this.#context.random.int(1, this.#context.plan.nodes + 1);
  }

  /** Retries until the result that `select` picks is a success or a final error. */
  async call<Q extends Fields, S extends Fields, R extends Result>(
    target: Target,
    call: Call<Q, S>,
    select: (response: DecodedFields<S>) => R | undefined,
  ): Promise<R> {
    const { world } = this.#context;
    for (let backoffMs = 10; ; backoffMs = Math.min(2 * backoffMs, BACKOFF_MS_MAX)) {
      const nodeId = this.#routes.get(target) ?? (await this.#lookUp(target));
      const response = nodeId < 0 ? null : await this.#sendUnreliably(nodeId, call);
      const result = response === null ? undefined : select(response);
      if (result !== undefined) {
        const { name, isRetriable } = errorInfo(result.errorCode);
        world.branch(`${call.api.name}-${name}`);
        if (result.errorCode === ERROR.UNKNOWN_SERVER_ERROR) {
          throw new Violation('assert', `${call.api.name} fails with ${name}`);
        }
        this.#routes.set(target, nodeId);
        if (!isRetriable) return result;
      }
      this.#routes.delete(target);
      await sleep(world, backoffMs);
    }
  }

  /** Sends a request after a delay, and ignores the response. */
  sendLate<Q extends Fields, S extends Fields>(target: Target, call: Call<Q, S>): void {
    void this.#lookUp(target).then((nodeId) => this.#sendLateTo(nodeId, call));
    this.hasStrayRequests = true;
  }

  /** One attempt. Null if the connection closed or the request timed out. */
  async send<Q extends Fields, S extends Fields>(
    nodeId: number,
    { api, version: apiVersion, body }: Call<Q, S>,
  ): Promise<DecodedFields<S> | null> {
    const { world } = this.#context;
    const request = { apiVersion, correlationId: 0, clientId: this.#name, body };
    world.trace(() => `${this.#name} > ${nodeId} ${api.name} ${format(body)}`);
    const frame = await this.#exchange(nodeId, encodeRequestFrame(api, request));
    const response = frame && decodeResponse(api, apiVersion, frame, 0, frame.length).body;
    world.trace(() => `${this.#name} < ${nodeId} ${api.name} ${format(response)}`);
    this.hasStrayRequests ||= response === null;
    return response;
  }

  /** A random node's view of a partition. */
  async describe(partition: number) {
    const body = { topics: [{ name: TOPIC }], allowAutoTopicCreation: false };
    const response = await this.send(this.anyNode(), { api: metadataApi, version: 9, body });
    return response?.topics[0]?.partitions[partition];
  }

  async #lookUp(target: Target): Promise<number> {
    if (typeof target === 'number') return (await this.describe(target))?.leaderId ?? -1;
    const call = { api: findCoordinatorApi, version: 3, body: target };
    const response = await this.send(this.anyNode(), call);
    return response?.errorCode === ERROR.NONE ? response.nodeId : -1;
  }

  #sendUnreliably<Q extends Fields, S extends Fields>(nodeId: number, call: Call<Q, S>) {
    const { random, plan, phase } = this.#context;
    const isFaulty = phase === 'faults' && random.chance(plan.load.requestFaultShare);
    if (!isFaulty) return this.send(nodeId, call);
    this.#sendLateTo(nodeId, call);
    return null;
  }

  #sendLateTo<Q extends Fields, S extends Fields>(nodeId: number, call: Call<Q, S>): void {
    const { world, random } = this.#context;
    world.count(`late-${call.api.name}`);
    this.hasStrayRequests = true;
    const delayMs = random.pick([0, 30, 300, 1_500]) * random.float();
    world.after(delayMs, () => void this.send(nodeId, call));
  }

  #exchange(nodeId: number, request: Buffer): Promise<Buffer | null> {
    const { world, wires } = this.#context;
    return new Promise((resolve) => {
      const finish = (frame: Buffer | null): void => {
        if (end.owner !== owner) return;
        end.owner = null;
        end.rest = Buffer.alloc(0);
        if (frame === null || this.#idle.has(nodeId)) wires.close(end);
        else this.#idle.set(nodeId, end);
        resolve(frame);
      };
      const owner: WireOwner = {
        onOpened: () => wires.write(end, request),
        onReadable: ({ rest, hasEnded }) => {
          const frame = rest.subarray(LENGTH_BYTES);
          if (frame.length > 0 && frame.length === rest.readInt32BE(0)) finish(frame);
          else if (hasEnded) finish(null);
        },
      };
      const idle = this.#idle.get(nodeId);
      this.#idle.delete(nodeId);
      const isReused = idle !== undefined && !idle.hasEnded;
      const end = isReused ? idle : wires.connect(CLIENT_HOST, owner, kafkaPortOf(nodeId));
      end.owner = owner;
      if (isReused) wires.write(end, request);
      world.after(REQUEST_TIMEOUT_MS, () => finish(null));
    });
  }
}

function format(message: unknown): string {
  return JSON.stringify(message, (key, value) => (key === 'records' ? value?.length : value));
}
