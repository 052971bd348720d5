/** The calls between transaction coordinators and partition leaders. Field names go on the wire. */
import {
  type Check,
  isCount,
  isFlag,
  isInteger,
  isText,
  listOf,
  orNull,
  shape,
} from '../base/checks.js';
import type { TransactionMarker } from '../partition/access.js';
import type { RpcMethod } from '../partition/routing/leader-rpc.js';
import type { MarkerResults } from './marker-sender.js';
import { type AddRequest, TRANSACTION_ERRORS, type TransactionError } from './transaction-types.js';

const below =
  (limit: number): Check =>
  (value) =>
    isCount(value) && (value as number) < limit;
const matches =
  (pattern: RegExp): Check =>
  (value) =>
    isText(value) && pattern.test(value as string);

/** From a coordinator to a partition leader. */
export const MARKERS_METHOD: RpcMethod<readonly TransactionMarker[], MarkerResults> = {
  name: 'transaction-markers',
  isRequest: listOf(
    shape({
      producerId: isCount,
      producerEpoch: below(2 ** 15),
      coordinatorEpoch: below(2 ** 31),
      isCommit: isFlag,
      isEpochBumped: isFlag,
      decidedAtMs: isCount,
    }),
  ),
  isResponse: listOf(orNull(isText)),
};

/** From a partition leader to a coordinator, before a transaction's first batch (KIP-890). */
export const ADD_METHOD: RpcMethod<AddRequest, { readonly error: TransactionError | null }> = {
  name: 'transaction-add',
  isRequest: shape({
    transactionalId: isText,
    producerId: isInteger,
    producerEpoch: isInteger,
    isVerifyOnly: isFlag,
    // These go into the log, so they must fit its fields.
    partitions: listOf(
      shape({
        topic: matches(/^[\w.-]{1,249}$/),
        topicId: matches(/^[\w-]{22}$/),
        createdAt: isInteger,
        partition: below(2 ** 31),
      }),
    ),
  }),
  isResponse: shape({
    error: orNull((error) => TRANSACTION_ERRORS.includes(error as TransactionError)),
  }),
};
