/**
 * Evaluates a fixed set of ACLs with the semantics of Kafka's StandardAuthorizer. A decision takes
 * one lookup per distinct prefix length, however many ACLs there are. Pure.
 */
import {
  ACL_OPERATIONS,
  type AclBinding,
  type AclOperation,
  type ResourceType,
} from './acl-binding.js';
import { canonicalHost } from './canonical-host.js';

/** A bit set, indexed by the operations' wire codes (KIP-430). */
export type OperationSet = number;
export const ALL_OPERATIONS: OperationSet = -1;

/** `host` has passed {@link canonicalHost}. */
export type Subject = { readonly principal: string; readonly host: string };

const WILDCARD = '*';
const ANY_PRINCIPAL = 'User:*';

/** Only an ALLOW implies other operations. */
const IMPLIED: Partial<Record<AclOperation, AclOperation>> = {
  READ: 'DESCRIBE',
  WRITE: 'DESCRIBE',
  DELETE: 'DESCRIBE',
  ALTER: 'DESCRIBE',
  ALTER_CONFIGS: 'DESCRIBE_CONFIGS',
};

type Permissions = { allowed: OperationSet; denied: OperationSet };
/** The ACLs of one resource pattern, by principal and then by host. */
type Pattern = Map<string, Map<string, Permissions>>;
type Patterns = {
  readonly LITERAL: Map<string, Pattern>;
  readonly PREFIXED: Map<string, Pattern>;
  readonly prefixLengths: Set<number>;
};

export function operationBit(operation: AclOperation): OperationSet {
  return 1 << ACL_OPERATIONS[operation];
}

export class AclIndex {
  readonly #types = new Map<ResourceType, Patterns>();
  readonly #allowIfNoAcl: boolean;

  constructor(bindings: Iterable<AclBinding>, allowIfNoAcl: boolean) {
    this.#allowIfNoAcl = allowIfNoAcl;
    for (const binding of bindings) this.#add(binding);
  }

  /** The operations that the subject may perform on a resource. */
  operations(subject: Subject, type: ResourceType, name: string): OperationSet {
    return this.#decide(subject, type, name, this.#patterns(type).LITERAL.get(name));
  }

  /** Whether the operation is allowed on at least one possible name (KIP-679). */
  allowsAny(subject: Subject, operation: AclOperation, type: ResourceType): boolean {
    const { LITERAL, PREFIXED } = this.#patterns(type);
    const isAllowed = (name: string, literal?: Pattern): boolean =>
      (this.#decide(subject, type, name, literal) & operationBit(operation)) !== 0;
    // A prefix stands for the names under it that no longer pattern matches.
    if (['', ...PREFIXED.keys()].some((prefix) => isAllowed(prefix))) return true;
    return [...LITERAL].some(([name, literal]) => isAllowed(name, literal));
  }

  #decide(subject: Subject, type: ResourceType, name: string, literal?: Pattern): OperationSet {
    const { LITERAL, PREFIXED, prefixLengths } = this.#patterns(type);
    const matching = [literal, LITERAL.get(WILDCARD)];
    for (const length of prefixLengths) {
      if (length <= name.length) matching.push(PREFIXED.get(name.slice(0, length)));
    }
    const patterns = matching.filter((pattern) => pattern !== undefined);
    if (patterns.length === 0) return this.#allowIfNoAcl ? ALL_OPERATIONS : 0;
    let allowed = 0;
    let denied = 0;
    for (const pattern of patterns) {
      for (const hosts of [pattern.get(subject.principal), pattern.get(ANY_PRINCIPAL)]) {
        for (const permissions of [hosts?.get(subject.host), hosts?.get(WILDCARD)]) {
          allowed |= permissions?.allowed ?? 0;
          denied |= permissions?.denied ?? 0;
        }
      }
    }
    return allowed & ~denied;
  }

  #add(binding: AclBinding): void {
    const { resourceName, patternType, principal, host, operation } = binding;
    const patterns = this.#patterns(binding.resourceType);
    if (patternType === 'PREFIXED') patterns.prefixLengths.add(resourceName.length);
    const pattern: Pattern = getOrAdd(patterns[patternType], resourceName, () => new Map());
    const hosts = getOrAdd(pattern, principal, () => new Map<string, Permissions>());
    const permissions = getOrAdd(hosts, canonicalHost(host), () => ({ allowed: 0, denied: 0 }));
    const operations = operation === 'ALL' ? ALL_OPERATIONS : operationBit(operation);
    if (binding.permissionType === 'DENY') permissions.denied |= operations;
    else permissions.allowed |= operations | operationBit(IMPLIED[operation] ?? operation);
  }

  #patterns(type: ResourceType): Patterns {
    return getOrAdd(this.#types, type, () => ({
      LITERAL: new Map(),
      PREFIXED: new Map(),
      prefixLengths: new Set<number>(),
    }));
  }
}

function getOrAdd<K, V>(map: Map<K, V>, key: K, create: () => NoInfer<V>): V {
  if (!map.has(key)) map.set(key, create());
  return map.get(key) as V;
}
