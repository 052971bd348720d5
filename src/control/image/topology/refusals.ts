/** Refusals of topology changes. The texts follow RabbitMQ's, because clients inspect them. */
import { isDeepStrictEqual } from 'node:util';
import type { Refusal, TopologyReason } from '../../operations.js';
import type { Argument, Arguments, Named, Queue } from './topology-types.js';

export type TopologyRefusal = Refusal & { readonly reason: TopologyReason };

/** The result of checking a change. Null means that it is valid and must be written. */
export type Verdict = TopologyRefusal | 'unchanged' | null;

type Kind = 'queue' | 'exchange' | 'policy';

export function subject(kind: Kind, { vhost, name }: Named): string {
  return `${kind} '${name}' in vhost '${vhost}'`;
}

export function failed(message: string): TopologyRefusal {
  return { error: 'INVALID_REQUEST', reason: 'PRECONDITION_FAILED', message };
}

export function forbidden(message: string): TopologyRefusal {
  return { ...failed(message), reason: 'ACCESS_REFUSED' };
}

export const DEFAULT_EXCHANGE = forbidden('operation not permitted on the default exchange');

export function notFound(kind: Kind, ref: Named): TopologyRefusal {
  return { error: 'RESOURCE_NOT_FOUND', reason: 'NOT_FOUND', message: `no ${subject(kind, ref)}` };
}

export function noVhost(vhost: string): TopologyRefusal {
  return { error: 'RESOURCE_NOT_FOUND', reason: 'NOT_FOUND', message: `vhost ${vhost} not found` };
}

export function locked(queue: Named): TopologyRefusal {
  const message =
    `cannot obtain exclusive access to locked ${subject('queue', queue)}. It could be originally ` +
    'declared on another connection or the exclusive property value does not match that of the ' +
    'original declaration.';
  return { ...failed(message), reason: 'RESOURCE_LOCKED' };
}

export function refuseLocked(queue: Queue, connectionId: string | null): TopologyRefusal | null {
  if (queue.owner === null || connectionId === null) return null;
  return queue.owner.connectionId === connectionId ? null : locked(queue);
}

export function refuseReserved(kind: Kind, name: string): TopologyRefusal | null {
  if (!name.startsWith('amq.')) return null;
  return forbidden(`${kind} name '${name}' contains reserved prefix 'amq.*'`);
}

/** Reports the first of `names` that differs between a redeclaration and the original. */
export function refuseInequivalent(
  what: string,
  received: Arguments,
  current: Arguments,
  names: readonly string[] = Object.keys(current),
): TopologyRefusal | null {
  const name = names.find((each) => !isDeepStrictEqual(received[each], current[each]));
  if (name === undefined) return null;
  const isSameType = typeof received[name] === typeof current[name];
  const show = (value: Argument | undefined): string => {
    if (value === undefined) return 'none';
    const text = `'${typeof value === 'string' ? value : JSON.stringify(value)}'`;
    return isSameType ? text : `the value ${text} of type '${typeName(value)}'`;
  };
  return failed(
    `inequivalent arg '${name}' for ${what}: ` +
      `received ${show(received[name])} but current is ${show(current[name])}`,
  );
}

export function typeName(value: Argument): string {
  if (typeof value === 'string') return 'longstr';
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'number') return Number.isInteger(value) ? 'long' : 'double';
  if (value === null) return 'void';
  return Array.isArray(value) ? 'array' : 'table';
}
