/**
 * The permissions of publish-subscribe topics. The name `a/b` is the TOPIC resource `pubsub/a/b`,
 * which no real topic can be called. A prefixed ACL thus covers a subtree, and not the log itself.
 */
import { LograftError } from '../../base/errors.js';
import { hasWildcard, PUBSUB_TOPIC, patternError } from '../../delivery/filter/topic-patterns.js';
import { CLUSTER_RESOURCE } from '../../security/acl/acl-binding.js';
import { type OperationSet, operationBit } from '../../security/acl/acl-index.js';
import { Access } from '../access/access.js';
import type { Authorizer, ProtectedResource } from '../access/authorizer.js';
import type { Permission } from '../access/subscription-rules.js';
import type { Session } from '../session.js';

const CONSUME = operationBit('READ') | operationBit('DESCRIBE');

export function resourceOf(name: string): string {
  return `${PUBSUB_TOPIC}/${name}`;
}

export function mayRead(access: Access, name: string): boolean {
  return access.isUnrestricted || access.allows('READ', 'TOPIC', resourceOf(name));
}

/** A wildcard needs READ on any topic, because each message is checked when it is delivered. */
export function requirePattern(access: Access, pattern: string): void {
  const error = patternError(pattern);
  if (error !== null) throw new LograftError('INVALID_REQUEST', error);
  if (hasWildcard(pattern) && access.allowsAny('READ', 'TOPIC')) return;
  access.require('READ', 'TOPIC', resourceOf(pattern));
}

/** Lets a session consume the log for as long as it may read each of some patterns. */
export class LogAccess extends Access {
  readonly #logName: string;
  readonly #patterns: readonly string[];
  readonly #grants: readonly Permission[];

  constructor(
    authorizer: Authorizer,
    session: Session,
    logName: string,
    patterns: readonly string[],
    grants: readonly Permission[],
  ) {
    super(authorizer, session);
    this.#logName = logName;
    this.#patterns = patterns;
    this.#grants = grants;
  }

  override operations(type: ProtectedResource, name: string = CLUSTER_RESOURCE): OperationSet {
    let operations = super.operations(type, name);
    if (this.restrictedPrincipal === undefined || this.isLoading) return operations;
    for (const [operation, grantedType, grantedName] of this.#grants) {
      if (grantedType === type && grantedName === name) operations |= operationBit(operation);
    }
    if (type !== 'TOPIC' || name !== this.#logName) return operations;
    const isCovered = this.#patterns.every((pattern) => mayRead(this, pattern));
    return isCovered ? operations | CONSUME : operations;
  }
}
