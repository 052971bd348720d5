/**
 * What the clients of a control plan ask for: topics made, removed, made again under the same name,
 * grown, configured and moved, producer ids, and a few records. Pure data, drawn from a seed.
 */
import type { Prng } from '#src/base/prng.js';
import type { SecurityChange } from './security-changes.js';
import type { SubscriptionChange } from './subscription-changes.js';
import type { TopologyStep } from './topology-changes.js';

/** `node`: whom the client asks first; `name`: a number that stands for a topic's name. */
export type AdminOperation =
  | {
      readonly kind: 'create';
      readonly node: number;
      readonly name: number;
      readonly partitions: number;
      readonly replication: number;
    }
  | { readonly kind: 'delete'; readonly node: number; readonly name: number }
  | { readonly kind: 'number'; readonly node: number; readonly name: number }
  | { readonly kind: 'grow'; readonly node: number; readonly name: number; readonly by: number }
  | {
      readonly kind: 'configure';
      readonly node: number;
      readonly name: number;
      readonly value: number;
    }
  | {
      readonly kind: 'dynamic-config';
      readonly node: number;
      readonly type: 'broker' | 'group';
      readonly resource: string;
      /** Null deletes the config. */
      readonly value: number | null;
    }
  | SecurityChange
  | SubscriptionChange
  | TopologyStep
  | { readonly kind: 'block'; readonly node: number }
  | {
      readonly kind: 'move';
      readonly node: number;
      readonly name: number;
      /** Which part of the topic's partitions. */
      readonly at: number;
      /** Who is to hold it; empty: back to where it is. */
      readonly replicas: readonly number[];
    }
  /** Others are to vote in the metadata group. */
  | { readonly kind: 'quorum'; readonly node: number; readonly voters: readonly number[] }
  | {
      readonly kind: 'produce';
      readonly node: number;
      readonly name: number;
      /** Which part of the topic's partitions. */
      readonly at: number;
    };

export type TimedAdminOperation = { readonly atMs: number; readonly operation: AdminOperation };

export type AdminShape = {
  readonly names: number;
  readonly nodes: number;
  readonly faultsUntilMs: number;
};

export function makeAdminOperations(random: Prng, shape: AdminShape): TimedAdminOperation[] {
  const meanMs = random.pick([30, 120, 400]);
  const operations: TimedAdminOperation[] = [];
  for (let atMs = 0; ; ) {
    atMs += random.float() * 2 * meanMs;
    if (atMs >= shape.faultsUntilMs) return operations;
    operations.push({ atMs, operation: next(random, shape) });
  }
}

/** Part of the plans in which replicas are moved. */
const MOVED = 0.5;

/** Drawn apart, so that what else a seed means does not depend on it. */
export function makeMoves(random: Prng, shape: AdminShape): TimedAdminOperation[] {
  if (!random.chance(MOVED)) return [];
  const { names, nodes, faultsUntilMs } = shape;
  const meanMs = random.pick([100, 400, 1_500]);
  const moves: TimedAdminOperation[] = [];
  for (let atMs = random.float() * 3_000; atMs < faultsUntilMs; ) {
    const ids = Array.from({ length: nodes }, (_, i) => i + 1);
    const count = random.chance(0.1) ? 0 : random.int(1, Math.min(nodes, 4) + 1);
    const replicas = Array.from({ length: count }, () => {
      return ids.splice(random.int(0, ids.length), 1)[0] as number;
    });
    const place = { node: random.int(1, nodes + 1), name: random.int(0, names) };
    // One of four disks may be lost, and two of five: then any three would not be enough.
    const isQuorum = nodes <= 4 && replicas.length >= 3 && random.chance(0.3);
    const operation = isQuorum
      ? { kind: 'quorum' as const, node: place.node, voters: replicas }
      : { kind: 'move' as const, ...place, at: random.float(), replicas };
    moves.push({ atMs, operation });
    atMs += random.float() * 2 * meanMs;
  }
  return moves;
}

/** Share of the plans that change broker and group configs. */
const RECONFIGURED = 0.3;

/** Takes its own generator, so that the rest of a plan does not depend on it. */
export function makeConfigChanges(
  random: Prng,
  { nodes, faultsUntilMs }: AdminShape,
): TimedAdminOperation[] {
  if (!random.chance(RECONFIGURED)) return [];
  return Array.from({ length: random.int(5, 40) }, () => {
    const resource = random.pick(['', String(random.int(1, nodes + 1)), 'group']);
    const operation: AdminOperation = {
      kind: 'dynamic-config',
      node: random.int(1, nodes + 1),
      type: resource === 'group' ? 'group' : 'broker',
      resource,
      value: random.chance(0.2) ? null : random.int(45_000, 60_000),
    };
    return { atMs: random.float() * faultsUntilMs, operation };
  });
}

/** Share of the plans that request partition numbers and change secret keys. */
const NUMBERED = 0.1;

/** Takes its own generator, so that the rest of a plan does not depend on it. */
export function makeRocketMqChanges(random: Prng, shape: AdminShape): TimedAdminOperation[] {
  if (!random.chance(NUMBERED)) return [];
  return Array.from({ length: random.int(40, 120) }, () => {
    const node = random.int(1, shape.nodes + 1);
    const value = random.chance(0.4) ? null : random.int(1, 256);
    const operation: AdminOperation = random.chance(0.8)
      ? { kind: 'number', node, name: random.int(0, shape.names) }
      : { kind: 'security', node, what: 'secret-key', name: 'alice', value };
    return { atMs: random.float() * shape.faultsUntilMs, operation };
  });
}

function next(random: Prng, { names, nodes }: AdminShape): AdminOperation {
  const at = random.float();
  const node = random.int(1, nodes + 1);
  const name = random.int(0, names);
  if (at < 0.3) {
    const replication = random.pick([1, 2, 3, 3, 3]);
    return { kind: 'create', node, name, partitions: random.int(1, 4), replication };
  }
  if (at < 0.42) return { kind: 'delete', node, name };
  if (at < 0.5) return { kind: 'grow', node, name, by: random.int(1, 3) };
  if (at < 0.58) return { kind: 'configure', node, name, value: random.int(1_000, 9_000) };
  if (at < 0.66) return { kind: 'block', node };
  return { kind: 'produce', node, name, at: random.float() };
}
