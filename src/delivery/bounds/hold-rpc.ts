/** The call by which a seek keeps a queue's leader from trimming by an older report. */
import { isCount, orNull, shape } from '../../base/checks.js';
import type { Offset } from '../../base/units.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import type { SubscriptionId } from '../subscription.js';

export type TrimHold = { readonly subscriptionId: SubscriptionId; readonly offset: Offset };

/** Responds with the first offset that is held, or null if the receiver is not the leader. */
export const HOLD_METHOD: RpcMethod<TrimHold, Offset | null> = {
  name: 'delivery-hold-trim',
  isRequest: shape({ subscriptionId: isCount, offset: isCount }),
  isResponse: orNull(isCount),
};
