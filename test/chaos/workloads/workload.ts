/** Load with its own topics and its own checker, which runs beside the plain writers. */
import type { Prng } from '#src/base/prng.js';
import type { TestCluster } from '../../support/cluster.js';
import { EAGER_COMPACTION } from '../../support/eager-compaction.js';
import type { Fault } from '../faults/fault.js';
import type { Progress } from '../history/progress.js';
import type { Report } from '../history/violation.js';
import type { Worker } from '../watchers/worker.js';

export type WorkloadOptions = {
  readonly cluster: TestCluster;
  readonly random: Prng;
  readonly report: Report;
  /** Takes the activities whose liveness is checked. */
  readonly progress: Progress;
  readonly log: (line: string) => void;
  /** Whether the faults corrupt data that a node may serve before it notices. */
  readonly toleratesDamage: boolean;
  /** The drivers of the queue workload. Default: all. */
  readonly queueClients?: readonly string[] | undefined;
};

export type Workload = Worker & {
  /** Configs by topic name. Each topic has one partition. */
  readonly topics: Readonly<Record<string, readonly string[]>>;
  /** Creates what it needs besides `topics`, before `run`. */
  prepare?(topicConfigs: readonly string[]): Promise<void>;
  /** The fault begins when this resolves. */
  beforeFault?(fault: Fault): Promise<void>;
  /** All nodes have noticed that their disks are low. */
  onLowDisk?(): void;
  afterFault?(): void;
  /** The latest error of each client and each backlog, to explain a stall. */
  lastErrors?(): ReadonlyMap<string, string>;
  /** Reads everything back after `run`. Returns counts of events that must have occurred. */
  judge(): Promise<Record<string, number>>;
  /** Checks the files of the stopped nodes. */
  judgeReplicas?(): void;
};

/** Short, so that tombstones and markers expire while a node is away. */
export const DELETE_RETENTION_MS = 2_000;
export const COMPACTED = [...EAGER_COMPACTION, `delete.retention.ms=${DELETE_RETENTION_MS}`];
