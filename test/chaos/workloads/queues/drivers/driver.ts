/** A driver connects one client library to the queue workload, which makes all decisions. */
import type { TestCluster } from '../../../../support/cluster.js';
import type { Action } from '../../../history/deliveries.js';
import type { TestMessage, TestQueue } from '../test-queue.js';

export const PREFETCH = 4;

export type Received = {
  readonly queue: string;
  readonly body: string;
  readonly attempt: number;
  /** The node whose failure ends the lease. Absent if only a deadline does. */
  readonly sessionNode?: number | 'data-leader';
  /** When the request for it began. Only for leases that last until their deadline. */
  readonly requestedMs?: number;
};

export type Decision = {
  readonly action: Action;
  /** Call it if the broker confirms the action for this very lease. */
  readonly confirm: () => void;
};

export type DriverOptions = {
  readonly cluster: TestCluster;
  readonly queues: readonly string[];
  /** Resolves when the message is to be settled. */
  readonly handle: (received: Received) => Promise<Decision>;
  /** For protocols whose connections must outlast the failure of other nodes. */
  readonly onDisconnect: (node: number, reason: string) => void;
  readonly signal: AbortSignal;
};

export type Driver = {
  readonly name: string;
  readonly canReject: boolean;
  /** For a driver that declares and fills its own queue, and consumes no other. */
  readonly ownQueue?: {
    create(cluster: TestCluster, queue: TestQueue): Promise<void>;
    /** Records the confirmation in the message's history. */
    send(message: TestMessage): Promise<void>;
  };
  /** Why it cannot run on this machine, or null. */
  missing?(): string | null;
  /** Consumes from the default subscription of each queue until the signal aborts. */
  consume(options: DriverOptions): Promise<void>;
};
