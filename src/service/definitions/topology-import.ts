/**
 * Imports vhosts, policies, exchanges, queues and bindings. A dry run makes the controller's checks
 * and the session's ACL checks on a private image.
 */
import { isDeepStrictEqual } from 'node:util';
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { ClusterImage } from '../../control/image/image.js';
import {
  CHANGE_LIMITS,
  isTopologyChange,
  type TopologyChange,
} from '../../control/image/topology/changes.js';
import { checkChange } from '../../control/image/topology/check-change.js';
import { declaredType } from '../../control/image/topology/check-queues.js';
import { findExchange, findQueue } from '../../control/image/topology/lookup.js';
import { policyKeyProblem } from '../../control/image/topology/queue-arguments.js';
import { queueResource } from '../../control/image/topology/resources.js';
import {
  applyTopologyRecord,
  keyOf,
  type TopologyRecord,
} from '../../control/image/topology/topology-image.js';
import type { Binding, Exchange, Policy } from '../../control/image/topology/topology-types.js';
import { requireAll } from '../access/control-rules.js';
import { changePermissions } from '../access/topology-rules.js';
import type { Service } from '../service.js';
import type { Definitions } from './parse-definitions.js';
import { type ImportItem, type ImportOutcome, skipped } from './report.js';

/** Has no effect. A policy must keep some setting to go on overriding those of lower priority. */
const NEUTRAL_DEFINITION = { 'queue-version': 2 };

type Change = TopologyChange<
  'putVhost' | 'putPolicy' | 'declareExchange' | 'declareQueue' | 'bind'
>;
type Item = Omit<ImportItem, 'section'>;

export class TopologyImport {
  readonly #service: Service;
  /** Null unless this is a dry run. */
  #preview: ClusterImage | null;

  constructor(service: Service, isDryRun: boolean) {
    this.#service = service;
    this.#preview = isDryRun ? service.image() : null;
  }

  image(): ClusterImage {
    return this.#preview ?? this.#service.image();
  }

  async run({ vhosts, policies, exchanges, queues, bindings }: Definitions): Promise<ImportItem[]> {
    // Highest priority first, so that an overridden TTL or length limit never applies in between.
    const ranked = [...policies].sort((a, b) => b.priority - a.priority);
    const lowest = new Map(ranked.map(({ vhost, priority }) => [vhost, priority]));
    const items = await this.#section('vhosts', vhosts, (vhost) => this.#vhost(vhost));
    for (const policy of ranked) {
      const overridesOthers = policy.priority !== lowest.get(policy.vhost);
      items.push(
        ...(await this.#section('policies', [policy], () => this.#policy(policy, overridesOthers))),
      );
    }
    return [
      ...items,
      ...(await this.#section('exchanges', exchanges, (exchange) => this.#exchange(exchange))),
      ...(await this.#section('queues', queues, (queue) => this.#queue(queue))),
      ...(await this.#section('bindings', bindings, (binding) => this.#binding(binding))),
    ];
  }

  #section<T>(section: string, entries: readonly T[], add: (entry: T) => Promise<Item>) {
    return mapInChunks(entries, async (entry) => {
      // Unchanged entries need no I/O, and many of them would stall the thread.
      await new Promise<void>((resolve) => this.#service.clock.after(0, resolve));
      return { section, ...(await add(entry)) };
    });
  }

  async #vhost({ name, queueType, options }: Definitions['vhosts'][number]): Promise<Item> {
    const old = this.image().topology.vhosts.get(name);
    const defaultQueueType = queueType ?? old?.defaultQueueType ?? 'classic';
    const notes = options.map((option) => `${option} is not supported`);
    const change = { type: 'putVhost', name, defaultQueueType } as const;
    return { vhost: null, name, ...(await this.#apply(change, old !== undefined, notes)) };
  }

  async #policy(wanted: Policy, overridesOthers: boolean): Promise<Item> {
    const { vhost, name } = wanted;
    const notes: string[] = [];
    const kept = Object.entries(wanted.definition).filter(([key, value]) => {
      const isMirroring = key.startsWith('ha-');
      const problem = isMirroring ? 'queues are always replicated' : policyKeyProblem(key, value);
      if (problem !== null) notes.push(`${key}: ${problem}`);
      return problem === null;
    });
    const isEmptied = kept.length === 0 && notes.length > 0;
    if (isEmptied && !overridesOthers) return { vhost, name, status: 'skipped', notes };
    const definition = isEmptied ? NEUTRAL_DEFINITION : Object.fromEntries(kept);
    const policy = { ...wanted, definition };
    const old = this.image().topology.policies.get(keyOf(vhost, name));
    if (isDeepStrictEqual(old, policy)) return { vhost, name, status: 'unchanged', notes };
    const outcome = await this.#apply({ type: 'putPolicy', policy }, old !== undefined, notes);
    return { vhost, name, ...outcome };
  }

  async #exchange(exchange: Definitions['exchanges'][number]): Promise<Item> {
    const { vhost, name } = exchange;
    const exists = findExchange(this.image(), vhost, name) !== undefined;
    return { vhost, name, ...(await this.#apply({ type: 'declareExchange', exchange }, exists)) };
  }

  async #queue(queue: Definitions['queues'][number]): Promise<Item> {
    const { vhost, name } = queue;
    const old = findQueue(this.image(), vhost, name);
    const notes = old?.isAdopted
      ? ['is an existing topic, so it gets no policy or permission']
      : [];
    const change = { ...queue, type: 'declareQueue', isServerNamed: false } as const;
    return { vhost, name, ...(await this.#apply(change, old !== undefined, notes)) };
  }

  async #binding(binding: Binding): Promise<Item> {
    const { vhost, source, destination, routingKey } = binding;
    const outcome = await this.#apply({ type: 'bind', binding, connectionId: null }, false);
    return { vhost, name: `${source} -> ${destination} [${routingKey}]`, ...outcome };
  }

  async #apply(change: Change, exists: boolean, notes: string[] = []): Promise<ImportOutcome> {
    if (!isTopologyChange(change)) return skipped(CHANGE_LIMITS);
    const image = this.image();
    const verdict = checkChange(image, change);
    if (verdict === 'unchanged') return { status: 'unchanged', notes };
    if (verdict !== null) {
      return { status: exists ? 'failed' : 'skipped', notes: [verdict.message ?? verdict.error] };
    }
    try {
      if (this.#preview === null) await submit(this.#service, change);
      else {
        requireAll(this.#service.access, changePermissions(image, change));
        const topology = applyTopologyRecord(image.topology, previewRecord(image, change));
        this.#preview = { ...image, topology };
      }
      return { status: exists ? 'updated' : 'created', notes };
    } catch (error) {
      if (!(error instanceof LograftError) || error.code === 'TIMED_OUT') throw error;
      return { status: 'failed', notes: [error.message] };
    }
  }
}

function submit({ topology }: Service, change: Change): Promise<unknown> {
  switch (change.type) {
    case 'putVhost':
      return topology.putVhost(change.name, change.defaultQueueType);
    case 'putPolicy':
      return topology.putPolicy(change.policy);
    case 'declareExchange':
      return topology.declareExchange(change.exchange);
    case 'declareQueue':
      return topology.declareQueue(change);
    case 'bind':
      return topology.bind(change.binding, null);
  }
}

/** Leaves out policies and topics, which no later check reads. */
function previewRecord(image: ClusterImage, change: Change): TopologyRecord {
  switch (change.type) {
    case 'putVhost':
      return { kind: 'put-vhost', vhost: change };
    case 'putPolicy':
      return { kind: 'put-policy', policy: change.policy };
    case 'declareExchange': {
      const exchange = { ...change.exchange, policy: null, alternate: null } as Exchange;
      return { kind: 'put-exchange', exchange };
    }
    case 'declareQueue': {
      const topic = queueResource(image, change);
      const { topicId = topic, isAdopted = false } =
        findQueue(image, change.vhost, change.name) ?? {};
      const derived = { type: declaredType(image, change), policy: null, settings: {} };
      return { kind: 'put-queue', queue: { ...change, ...derived, topic, topicId, isAdopted } };
    }
    case 'bind':
      return { kind: 'bind', binding: change.binding };
  }
}
