/** The requests that change the topology, and the check of their shape. Pure. */
import {
  type Check,
  isCount,
  isFlag,
  isInteger,
  isRecord,
  orNull,
  shape,
} from '../../../base/checks.js';
import { isPinned } from '../../../base/pinned-id.js';
import type { TopicId } from '../../../base/units.js';
import { ARGUMENTS_DEPTH_MAX, ARGUMENTS_LENGTH_MAX } from '../../limits.js';
import type { Binding, Declared, Named, Policy, QueueOwner, Vhost } from './topology-types.js';

/** A null connection, as of the management API, may use any exclusive queue. */
type Requester = { readonly connectionId: string | null };

export type QueueRef = Named & Requester;

export type NewExchange = Declared & { readonly type: string; readonly isInternal: boolean };

export type QueueDeclaration = Declared &
  Requester & {
    /** For an exclusive queue, with the pinned id that it gets if it is new. */
    readonly owner: (QueueOwner & { readonly topicId: TopicId }) | null;
  };

export type Changes = {
  putVhost: Vhost;
  deleteVhost: { readonly name: string };
  putPolicy: { readonly policy: Policy };
  deletePolicy: Named;
  declareExchange: { readonly exchange: NewExchange };
  deleteExchange: Named & { readonly ifUnused: boolean };
  declareQueue: QueueDeclaration & { readonly isServerNamed: boolean };
  /** Declares an existing topic as a queue, unless it is one. */
  adoptTopic: Named;
  /** With a `topicId`, a later queue of the same name is left alone. */
  deleteQueue: QueueRef & { readonly topicId: TopicId | null; readonly ifUnused: boolean };
  deleteExclusiveQueues: { readonly connectionId: string };
  bind: Requester & { readonly binding: Binding };
  unbind: Requester & { readonly binding: Binding };
};

export type TopologyChange<T extends keyof Changes = keyof Changes> = {
  [K in T]: { readonly type: K } & Changes[K];
}[T];

export const CHANGE_LIMITS =
  'names and keys must be UTF-8 of at most 255 bytes, and arguments at most ' +
  `${ARGUMENTS_LENGTH_MAX} characters as JSON, ${ARGUMENTS_DEPTH_MAX} levels deep`;

/** msgpack would alter a lone surrogate or the key `__proto__`, and the images would differ. */
const isUnicode = (value: unknown): value is string =>
  typeof value === 'string' && !/\p{Cs}/u.test(value);
const isName: Check = (value) => isUnicode(value) && Buffer.byteLength(value) <= 255;
const isArguments: Check = (value) =>
  isRecord(value) && isArgument(value, 0) && JSON.stringify(value).length <= ARGUMENTS_LENGTH_MAX;

const named = { vhost: isName, name: isName };
const requester = { connectionId: orNull(isName) };
const declared = { ...named, isDurable: isFlag, isAutoDelete: isFlag, arguments: isArguments };
const owner = shape({
  nodeId: isCount,
  incarnation: isName,
  connectionId: isName,
  topicId: (value) => isUnicode(value) && isPinned(value),
});
const binding = shape({
  vhost: isName,
  source: isName,
  destinationType: (value) => value === 'queue' || value === 'exchange',
  destination: isName,
  routingKey: isName,
  arguments: isArguments,
});
const policy = shape({
  ...named,
  pattern: isUnicode,
  applyTo: isName,
  priority: isInteger,
  definition: isArguments,
});

const SHAPES = new Map<unknown, Check>(
  Object.entries({
    putVhost: shape({ name: isName, defaultQueueType: isName }),
    deleteVhost: shape({ name: isName }),
    putPolicy: shape({ policy }),
    deletePolicy: shape(named),
    declareExchange: shape({ exchange: shape({ ...declared, type: isName, isInternal: isFlag }) }),
    deleteExchange: shape({ ...named, ifUnused: isFlag }),
    declareQueue: shape({ ...declared, ...requester, owner: orNull(owner), isServerNamed: isFlag }),
    adoptTopic: shape(named),
    deleteQueue: shape({ ...named, ...requester, topicId: orNull(isName), ifUnused: isFlag }),
    deleteExclusiveQueues: shape({ connectionId: isName }),
    bind: shape({ ...requester, binding }),
    unbind: shape({ ...requester, binding }),
  } satisfies Record<keyof Changes, Check>),
);

export const isTopologyChange: Check = (value) =>
  isRecord(value) && SHAPES.get(value['type'])?.(value) === true;

function isArgument(value: unknown, depth: number): boolean {
  if (typeof value !== 'object') {
    return isUnicode(value) || isFlag(value) || Number.isFinite(value);
  }
  if (value === null) return true;
  if (depth === ARGUMENTS_DEPTH_MAX || value instanceof Uint8Array) return false;
  return Object.entries(value).every(
    ([key, inner]) => isName(key) && key !== '__proto__' && isArgument(inner, depth + 1),
  );
}
