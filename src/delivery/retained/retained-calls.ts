/** The requests that the coordinator of retained messages serves. Field names go on the wire. */
import { isBytes, isCount, isText, listOf, oneOf, orNull, shape } from '../../base/checks.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';

/** `body` is a record batch of one record. Null deletes the name's message. */
export type RetainedChange = { readonly name: string; readonly body: Uint8Array | null };

export type RetainedCall =
  | ({ readonly kind: 'set' } & RetainedChange)
  /** Looks at the names from `from` on, in order. */
  | { readonly kind: 'find'; readonly pattern: string; readonly from: string }
  /**
   * These two need feature level 4. `fence` returns a token, and invalidates the writer's previous
   * one. `set-fenced` uses the token up, so neither a repeat nor a late call can take effect.
   */
  | { readonly kind: 'fence'; readonly writer: number }
  | {
      readonly kind: 'set-fenced';
      readonly writer: number;
      readonly token: string;
      readonly changes: readonly RetainedChange[];
    };

export type FoundPage = {
  readonly kind: 'page';
  readonly bodies: readonly Uint8Array[];
  readonly next: string | null;
};

export type RetainedResult =
  | FoundPage
  | { readonly kind: 'token'; readonly token: string }
  /** `full`: the limits refused at least one change. */
  | { readonly kind: 'stored' | 'full' | 'fenced' };

const change = { name: isText, body: orNull(isBytes) };

/** One result per call, or null if the coordinator is unavailable. Safe to repeat. */
export const RETAINED_METHOD: RpcMethod<readonly RetainedCall[], RetainedResult[] | null> = {
  name: 'retained-messages',
  isRequest: listOf(
    oneOf({
      set: shape(change),
      find: shape({ pattern: isText, from: isText }),
      fence: shape({ writer: isCount }),
      'set-fenced': shape({ writer: isCount, token: isText, changes: listOf(shape(change)) }),
    }),
  ),
  isResponse: orNull(
    listOf(
      oneOf({
        page: shape({ bodies: listOf(isBytes), next: orNull(isText) }),
        stored: shape({}),
        full: shape({}),
        token: shape({ token: isText }),
        fenced: shape({}),
      }),
    ),
  ),
};

export function changesIn(call: RetainedCall): readonly RetainedChange[] {
  if (call.kind === 'set') return [call];
  return call.kind === 'set-fenced' ? call.changes : [];
}
