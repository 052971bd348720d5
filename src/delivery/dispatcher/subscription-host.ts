/** The environment of one subscription partition: the replicated dispatcher, or plain memory. */
import type { Deadlines } from '../../base/deadlines.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { WallMs } from '../../base/units.js';
import type { DispatcherCalls, OwnerProcess } from '../dispatcher-calls.js';
import type { MessageSource } from '../message-source.js';
import type { Mover } from '../moves/mover-port.js';

export type SubscriptionHost = {
  readonly key: PartitionKey;
  readonly source: MessageSource;
  readonly mover: Mover;
  /** Timers on {@link now}, which is monotonic. */
  readonly deadlines: Pick<Deadlines, 'create' | 'set' | 'cancel'>;
  now(): number;
  wallMs(): WallMs;
  isProcessGone(process: OwnerProcess): boolean;
  isCommitAborted(token: string, done: (isAborted: boolean) => void): void;
  /** Asks the host to call `step` and then `takeDelta`, at the end of this loop iteration. */
  wake(): void;
  /** Calls back once the current state is committed. Otherwise the host closes the subscription. */
  afterCommit(then: () => void): void;
  /** Writes the changes so far, ahead of any later change to another subscription. */
  writeNow(): void;
};

export type RequestOf<M extends keyof DispatcherCalls> = DispatcherCalls[M][0];
export type ResponseOf<M extends keyof DispatcherCalls> = DispatcherCalls[M][1];

/** The response to one call. Only the first that is sent counts. */
export type Reply<Response> = {
  /** Responds once the current state is committed. */
  commit(response: Response): void;
  /** Responds at once, so the call must have changed nothing. */
  send(response: Response | 'UNAVAILABLE'): void;
};
