/**
 * What one session may do. Every check uses the thread's current ACLs, so a revocation applies to
 * the next call. Decisions are cached until the ACLs change.
 */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import type { TopicId } from '../../base/units.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import { type AclOperation, CLUSTER_RESOURCE } from '../../security/acl/acl-binding.js';
import {
  type AclIndex,
  ALL_OPERATIONS,
  type OperationSet,
  operationBit,
  type Subject,
} from '../../security/acl/acl-index.js';
import { canonicalHost } from '../../security/acl/canonical-host.js';
import type { Session } from '../session.js';
import type { Authorizer, ProtectedResource } from './authorizer.js';
import { groupGrantOn } from './rocketmq-names.js';

/** Per session and resource type. A full cache starts over. */
const CACHED_NAMES_MAX = 256;
const CACHED_LENGTH_MAX = 255;

export class AccessDenied extends LograftError {
  /** Kafka's name for the error. */
  readonly error: `${ProtectedResource}_AUTHORIZATION_FAILED`;

  constructor(operation: AclOperation, type: ProtectedResource, name: string) {
    super('NOT_AUTHORIZED', denialMessage(operation, type, name));
    this.error = `${type}_AUTHORIZATION_FAILED`;
  }
}

export function denialMessage(operation: AclOperation, type: ProtectedResource, name: string) {
  const kind = type.toLowerCase().replace('_', ' ');
  const resource = type === 'CLUSTER' ? 'the cluster' : `${kind} ${printable(name)}`;
  return `not authorized: this needs ${operation} permission on ${resource}`;
}

export class Access {
  /** The session is authenticated, and is a super user's or authorization is off. */
  readonly isUnrestricted: boolean;
  readonly #authorizer: Authorizer;
  readonly #session: Session;
  readonly #boundary: ErrorBoundary | undefined;
  /** Null if no ACL applies to the session. */
  readonly #subject: Subject | null;
  #cache: Partial<Record<ProtectedResource, Map<string, OperationSet>>> = {};
  /** Results of {@link allowsAny}, which scans all patterns. */
  #anyCache: Partial<Record<`${AclOperation} ${ProtectedResource}`, boolean>> = {};
  /** The index's version. A reference would let idle sessions keep old indexes alive. */
  #cachedVersion = -1;
  #lastTopicId: TopicId | null = null;
  #lastTopicName: string | undefined;

  constructor(authorizer: Authorizer, session: Session, boundary?: ErrorBoundary) {
    const { principal, peer } = session;
    this.#authorizer = authorizer;
    this.#session = session;
    this.#boundary = boundary;
    this.isUnrestricted =
      session.isInternal ?? (principal !== null && authorizer.isUnrestricted(principal));
    // Without an address, a DENY for the client's host could not be applied.
    const hasAcls = principal !== null && !this.isUnrestricted && peer.host !== '';
    this.#subject = hasAcls ? { principal, host: canonicalHost(peer.host) } : null;
  }

  /** The principal, if ACLs apply to it. */
  get restrictedPrincipal(): string | undefined {
    return this.#subject?.principal;
  }

  /** While true, nothing is allowed, and the client must get a retriable error, not a denial. */
  get isLoading(): boolean {
    return this.#subject !== null && this.#authorizer.index() === null;
  }

  operations(type: ProtectedResource, name: string = CLUSTER_RESOURCE): OperationSet {
    if (this.#subject === null) return this.isUnrestricted ? ALL_OPERATIONS : 0;
    const index = this.#index();
    return index === null ? 0 : this.#cached(index, this.#subject, type, name);
  }

  /** Does not log a denial: for listings, and for the first of two alternative permissions. */
  allows(operation: AclOperation, type: ProtectedResource, name?: string): boolean {
    return this.isUnrestricted || (this.operations(type, name) & operationBit(operation)) !== 0;
  }

  /** Whether the operation is allowed on some resource of the type. */
  allowsAny(operation: AclOperation, type: ProtectedResource): boolean {
    if (this.#subject === null) return this.isUnrestricted;
    const index = this.#index();
    if (index === null) return false;
    const key = `${operation} ${type}` as const;
    this.#anyCache[key] ??= index.allowsAny(this.#subject, operation, type);
    return this.#anyCache[key];
  }

  /** Like {@link allows}, but logs and counts a denial. */
  authorize(
    operation: AclOperation,
    type: ProtectedResource,
    name: string = CLUSTER_RESOURCE,
  ): boolean {
    if (this.allows(operation, type, name)) return true;
    if (!this.isLoading) this.#authorizer.denied(this.#session, operation, type, name);
    return false;
  }

  /** @throws AccessDenied, or like {@link requireLoaded} */
  require(operation: AclOperation, type: ProtectedResource, name: string = CLUSTER_RESOURCE): void {
    this.requireLoaded();
    if (!this.authorize(operation, type, name)) throw new AccessDenied(operation, type, name);
  }

  /** @throws LograftError TIMED_OUT, which front ends report as retriable */
  requireLoaded(): void {
    if (this.isLoading) throw new LograftError('TIMED_OUT', 'this node is still loading its ACLs');
  }

  /** ACLs refer to topics by name. The name of an id never changes, so the last one is kept. */
  topicName(topicId: TopicId): string | undefined {
    if (topicId !== this.#lastTopicId || this.#lastTopicName === undefined) {
      this.#lastTopicId = topicId;
      this.#lastTopicName = this.#authorizer.topicName(topicId);
    }
    return this.#lastTopicName;
  }

  /** See {@link Authorizer.watch}. */
  watch(onChange: () => void): () => void {
    return this.#authorizer.watch(this.#boundary?.guard(onChange) ?? onChange);
  }

  /** Clears the caches if the ACLs have changed. */
  #index(): AclIndex | null {
    const index = this.#authorizer.index();
    if (this.#cachedVersion !== this.#authorizer.version) {
      this.#cachedVersion = this.#authorizer.version;
      this.#cache = {};
      this.#anyCache = {};
    }
    return index;
  }

  #granted(type: ProtectedResource, name: string): OperationSet {
    if (type !== 'TOPIC' || this.#session.listener.protocol !== 'rocketmq') return 0;
    const grant = groupGrantOn(name);
    return grant !== null && this.allows('READ', 'GROUP', grant.group) ? grant.operations : 0;
  }

  #cached(index: AclIndex, subject: Subject, type: ProtectedResource, name: string): OperationSet {
    const known = this.#cache[type]?.get(name);
    if (known !== undefined) return known;
    const operations = index.operations(subject, type, name) | this.#granted(type, name);
    const names = this.#cache[type] ?? new Map<string, OperationSet>();
    if (names.size === CACHED_NAMES_MAX) names.clear();
    if (name.length <= CACHED_LENGTH_MAX) this.#cache[type] = names.set(name, operations);
    return operations;
  }
}
