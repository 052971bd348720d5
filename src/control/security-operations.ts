/** The controller operations on users, ACLs and quotas. `operations.ts` has their results. */
import type { AclBinding, AclFilter } from '../security/acl/acl-binding.js';
import type { QuotaEntity } from '../security/quota/quota-entity.js';
import type { ScramCredential, ScramMechanism, UserCredentials } from '../security/sasl/scram.js';

export type ScramChange = {
  readonly name: string;
  /** Null if the client named an unknown one. */
  readonly mechanism: ScramMechanism | null;
  /** Null deletes the credential. */
  readonly credential: ScramCredential | null;
};

/** Null removes the key. */
type SecretKeyChange = { readonly name: string; readonly secretKey: string | null };

export type UserChange = ScramChange | SecretKeyChange;

export type InitialUser = { readonly name: string; readonly credentials: UserCredentials };

export type QuotaAlteration = {
  readonly entity: QuotaEntity;
  /** A null value removes the quota. */
  readonly changes: readonly { readonly key: string; readonly value: number | null }[];
};

export type SecurityOp =
  | { readonly kind: 'alterUsers'; readonly changes: readonly UserChange[] }
  /** Sent by brokers only. Skips the users that exist, or that were stored this way before. */
  | { readonly kind: 'storeInitialUsers'; readonly users: readonly InitialUser[] }
  | { readonly kind: 'createAcls'; readonly bindings: readonly AclBinding[] }
  | { readonly kind: 'deleteAcls'; readonly filters: readonly AclFilter[] }
  | {
      readonly kind: 'alterQuotas';
      readonly entries: readonly QuotaAlteration[];
      readonly isValidateOnly: boolean;
    };
