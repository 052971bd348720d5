/** The requests that the coordinator of retained messages serves. Field names go on the wire. */
import { isBytes, isText, listOf, oneOf, orNull, shape } from '../../base/checks.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';

/** `body` is a record batch of one record. Null deletes the name's message. */
export type RetainedChange = { readonly name: string; readonly body: Uint8Array | null };

export type RetainedCall =
  | ({ readonly kind: 'set' } & RetainedChange)
  /** Looks at the names from `from` on, in order. */
  | { readonly kind: 'find'; readonly pattern: string; readonly from: string };

export type FoundPage = {
  readonly kind: 'page';
  readonly bodies: readonly Uint8Array[];
  readonly next: string | null;
};

export type RetainedResult = FoundPage | { readonly kind: 'stored' | 'full' };

/** One result per call, or null if the coordinator is unavailable. Safe to repeat. */
export const RETAINED_METHOD: RpcMethod<readonly RetainedCall[], RetainedResult[] | null> = {
  name: 'retained-messages',
  isRequest: listOf(
    oneOf({
      set: shape({ name: isText, body: orNull(isBytes) }),
      find: shape({ pattern: isText, from: isText }),
    }),
  ),
  isResponse: orNull(
    listOf(
      oneOf({
        page: shape({ bodies: listOf(isBytes), next: orNull(isText) }),
        stored: shape({}),
        full: shape({}),
      }),
    ),
  ),
};
