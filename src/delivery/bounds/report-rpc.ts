/** The call by which a dispatcher gives a data partition's leader its floors and capacities. */
import { isCount, isInteger, listOf, orNull, shape } from '../../base/checks.js';
import type { LeaderEpoch } from '../../base/units.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import type { PartitionReport } from '../dispatcher/ports.js';

export type ReportReceipt = {
  /** Of the data partition. Its next leader needs the report again. */
  readonly leaderEpoch: LeaderEpoch;
  /** When the same report may allow more trimming. Null if it never will. */
  readonly repeatInMs: number | null;
};

const capacity = shape({ endOffset: isCount, count: orNull(isInteger), bytes: orNull(isInteger) });

/** The response is null if the receiver is not the serving leader. */
export const REPORT_METHOD: RpcMethod<PartitionReport, ReportReceipt | null> = {
  name: 'delivery-report',
  isRequest: shape({
    leaderEpoch: isCount,
    sequence: isCount,
    subscriptions: listOf(
      shape({
        subscriptionId: isCount,
        floor: isCount,
        seenLeaderEpoch: isInteger,
        capacity: orNull(capacity),
      }),
    ),
  }),
  isResponse: orNull(shape({ leaderEpoch: isCount, repeatInMs: orNull(isCount) })),
};
