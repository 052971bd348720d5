/** The authorization state that the sessions of one thread share: the ACL index and denial log. */
import type { CancelTimer, TimerClock } from '../../base/clock.js';
import { printable } from '../../base/printable.js';
import type { TopicId } from '../../base/units.js';
import type { AuthorizationConfig } from '../../config/security-config.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { Logger } from '../../observability/logger.js';
import { rateLimitedWarning, type Warn } from '../../observability/rate-limited-warning.js';
import { PROTECTED_RESOURCES, type ShardCounters } from '../../observability/shard-counters.js';
import type { AclOperation } from '../../security/acl/acl-binding.js';
import { AclIndex, operationBit } from '../../security/acl/acl-index.js';
import { canonicalHost } from '../../security/acl/canonical-host.js';
import type { Session } from '../session.js';

export type ProtectedResource = (typeof PROTECTED_RESOURCES)[number];

type AuthorizerOptions = {
  readonly config: AuthorizationConfig;
  readonly clock: TimerClock;
  readonly logger: Logger;
  readonly counters: Pick<ShardCounters, 'add'>;
  readonly image: () => ClusterImage;
  readonly isCurrent: () => boolean;
};

const WATCH_INTERVAL_MS = 250;
const LOGGED_LENGTH_MAX = 256;

export class Authorizer {
  /** Increases whenever {@link index} returns a new index. */
  version = 0;
  readonly #options: AuthorizerOptions;
  readonly #watchers = new Set<() => void>();
  readonly #warn: Warn;
  #index: AclIndex | null = null;
  #indexed: ClusterImage['acls'] | null = null;
  #isWatching = false;

  constructor(options: AuthorizerOptions) {
    this.#options = options;
    this.#warn = rateLimitedWarning(options.logger, options.clock, 'access denied');
  }

  get config(): AuthorizationConfig {
    return this.#options.config;
  }

  /** Depends only on the configuration, so super users need no quorum. */
  isUnrestricted(principal: string): boolean {
    const { enabled, superUsers } = this.#options.config;
    return !enabled || superUsers.includes(principal);
  }

  /**
   * Changes identity with the ACLs. Null until this node has first caught up with the metadata log,
   * since its stored ACLs may have been revoked.
   */
  index(): AclIndex | null {
    const { acls } = this.#options.image();
    if (acls === this.#indexed) return this.#index;
    if (this.#index === null && !this.#options.isCurrent()) return null;
    this.#index = new AclIndex(acls.values(), this.#options.config.allowIfNoAcl);
    this.#indexed = acls;
    this.version++;
    return this.#index;
  }

  topicName(topicId: TopicId): string | undefined {
    const { topicsById, subscriptionsByTopic } = this.#options.image();
    // A queue in memory has no topic, and goes by the name of its only subscription.
    return topicsById.get(topicId)?.name ?? subscriptionsByTopic.get(topicId)?.keys().next().value;
  }

  /** Tests whether a principal that has no session on this thread has a permission on a topic. */
  topicFilter(
    principal: string,
    host: string,
    operation: AclOperation = 'DESCRIBE',
  ): (topic: string) => boolean {
    if (this.isUnrestricted(principal)) return () => true;
    const subject = { principal, host: canonicalHost(host) };
    const bit = operationBit(operation);
    return (topic) => ((this.index()?.operations(subject, 'TOPIC', topic) ?? 0) & bit) !== 0;
  }

  /** Calls `onChange` within {@link WATCH_INTERVAL_MS} of every ACL change, until canceled. */
  watch(onChange: () => void): CancelTimer {
    this.#watchers.add(onChange);
    if (!this.#isWatching) this.#poll();
    return () => this.#watchers.delete(onChange);
  }

  denied(session: Session, operation: AclOperation, type: ProtectedResource, name: string): void {
    this.#options.counters.add('denials', PROTECTED_RESOURCES.indexOf(type));
    this.#warn({
      principal: printable(session.principal?.slice(0, LOGGED_LENGTH_MAX) ?? ''),
      client: session.peer.host,
      operation,
      resource: `${type}:${printable(name.slice(0, LOGGED_LENGTH_MAX))}`,
    });
  }

  #poll(): void {
    this.#isWatching = this.#watchers.size > 0;
    if (!this.#isWatching) return;
    const before = this.index();
    this.#options.clock.after(WATCH_INTERVAL_MS, () => {
      if (this.index() !== before) for (const onChange of this.#watchers) onChange();
      this.#poll();
    });
  }
}
