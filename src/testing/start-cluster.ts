/**
 * `lograft/testing`: a whole cluster inside the process of a test. The nodes are the product's own
 * brokers, with their partitions, Raft, control plane and Kafka door; only what they stand on is
 * made for tests: disks in memory, wires between the nodes, and a clock that can be put forward.
 * What stands here is public, and its types need no other file.
 */
import { Cluster } from './cluster.js';

export type ClusterOptions = {
  /** How many nodes, 1 to 9; their ids begin at 1. Default: 3. */
  readonly nodes?: number;
  /** Kafka port of node 1, the others take the next ones. Default: 0, any free ones. */
  readonly port?: number;
  /** Settings under the names that Kafka gives them, for example `{'num.partitions': 6}`. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>;
  /** Is given every line that a node logs (`settings: {'log.level': …}` says which). */
  readonly onLog?: (line: LogLine) => void;
};

/** What a node logs: these fields, and others that depend on the message. */
export type LogLine = {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly node: number;
  readonly message: string;
  readonly [field: string]: unknown;
};

/**
 * Time as the nodes see it. It runs with the process, stands still while the process does, and only
 * ever goes forward. Clients have their own time: they notice nothing but what the nodes do.
 */
export type TestClock = {
  /** Now, in milliseconds since 1970: what a record gets that is appended now. */
  now(): number;
  /**
   * Puts the clock forward and lets everything happen that is due until then: elections, session
   * timeouts, retention. All but the last eleven minutes of a longer way are one leap of the wall
   * clock, as if the machine had slept.
   */
  advance(ms: number): Promise<void>;
};

/**
 * Every call that takes a node id accepts the result of `leaderOf`. It throws a LograftError
 * (`code` NOT_FOUND, `hint`) for null and for an unknown id.
 */
export type TestCluster = {
  /** `host:port` of every node, those that are down included: a client's list of brokers. */
  readonly brokers: string[];
  readonly nodeIds: readonly number[];
  readonly clock: TestClock;
  /** Who leads a partition, or null while nobody does. Throws NOT_FOUND for an unknown one. */
  leaderOf(topic: string, partition: number): number | null;
  /** Ends a node as `kill -9` does; its disk stays. Throws NOT_RUNNING when it is down. */
  kill(nodeId: number | null): void;
  /** Ends a node in good order: its partitions are led elsewhere before. */
  stop(nodeId: number | null): Promise<void>;
  /**
   * Starts a node that is down, on the disk and the port that it had. It takes part by itself,
   * which {@link settle} waits for. Throws ALREADY_RUNNING, ADDRESS_IN_USE.
   */
  start(nodeId: number | null): Promise<void>;
  /** Cuts two nodes off from each other, or one from all; clients still reach them. */
  cut(nodeId: number | null, otherId?: number | null): void;
  /** From now on the disk of a node takes so long to make something durable. */
  slowDisk(nodeId: number | null, syncMs: number): void;
  /** Leaves too little room on the disk of a node for it to take records. */
  fillDisk(nodeId: number | null): void;
  /** Ends every cut, and makes all disks fast and roomy again. Nodes that are down stay down. */
  heal(): void;
  /**
   * Puts the clock forward until every partition is led by a node that runs. Throws TIMED_OUT,
   * naming one that is not, after a minute of the cluster's time.
   */
  settle(): Promise<void>;
  /** Ends all nodes at once. Nothing is left: no port, no timer, no file. */
  close(): Promise<void>;
};

/**
 * Starts a cluster in this process and resolves when clients can use it.
 *
 *     const cluster = await startCluster({ nodes: 3 });
 *     const kafka = new Kafka({ brokers: cluster.brokers });
 *
 * @throws LograftError CONFIG_INVALID (also for an unknown option), ADDRESS_IN_USE
 */
export function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  return Cluster.start(options);
}
