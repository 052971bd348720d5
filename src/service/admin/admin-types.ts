/** The JSON of the routes for connections, exchanges, users and ACLs. The console shares it. */
import type { Binding, Exchange } from '../../control/image/topology/topology-types.js';
import type { AclBinding } from '../../security/acl/acl-binding.js';
import type { GrantableResource } from '../../security/acl/acl-roles.js';

/** `total` counts the matches of all pages. */
export type Page<T> = { readonly total: number; readonly items: readonly T[] };

export type ClientConnection = {
  readonly id: string;
  readonly nodeId: number;
  readonly protocol: string;
  readonly listener: string;
  /** `host:port` */
  readonly peer: string;
  /** Null before the login. On HTTP, that of the latest request. */
  readonly principal: string | null;
  readonly clientName: string | null;
  readonly hasTls: boolean;
  readonly openedAtMs: number;
  /** On the clock of the connection's node. */
  readonly ageMs: number;
};

export type ConnectionPage = Page<ClientConnection> & {
  /** The matches by protocol, ignoring the filter on protocols. */
  readonly counts: Readonly<Record<string, number>>;
  /** The cursor of the next page, or null on the last one. */
  readonly next: string | null;
  /** Live nodes that did not respond in full, so that connections may be missing. */
  readonly missingNodes: readonly number[];
};

export type ListedExchange = Exchange & { readonly bindingCount: number };

/** `topic` is that of a destination queue. It is null for an exchange or an exclusive queue. */
export type ListedBinding = Binding & { readonly topic: string | null; readonly isStream: boolean };

export type SecuritySummary = {
  /** The caller's. */
  readonly principal: string;
  /** Whether the caller may change users and ACLs. */
  readonly mayAlter: boolean;
  /** Whether some listener has SASL. */
  readonly hasSasl: boolean;
  /** The names of this node's listeners that admit anonymous clients. */
  readonly openListeners: readonly string[];
  readonly hasAuthorization: boolean;
  readonly allowIfNoAcl: boolean;
  readonly superUsers: readonly string[];
  /** The operations that a rule may name. */
  readonly operations: Readonly<Record<GrantableResource, readonly AclBinding['operation'][]>>;
};

export type ListedUser = {
  readonly name: string;
  readonly credentials: readonly { readonly mechanism: string; readonly iterations: number }[];
  readonly hasSecretKey: boolean;
  readonly isSuperUser: boolean;
};

/** Stands for one ACL for each of its operations and each operation of its roles. */
export type AclRule = Pick<AclBinding, 'principal' | 'resourceName'> &
  Partial<Pick<AclBinding, 'patternType' | 'host' | 'permissionType'>> & {
    readonly resourceType: GrantableResource;
    readonly operations?: readonly AclBinding['operation'][];
    readonly roles?: readonly ('producer' | 'consumer')[];
  };
