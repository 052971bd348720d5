/**
 * The public types of `lograft/testing`. They ship as one declaration file, so they must not refer
 * to other modules.
 */

export type ClusterOptions = {
  /** Number of nodes, 1 to 9. Ids start at 1. Default: 3. */
  readonly nodes?: number;
  /** Kafka port of node 1; the others use the following ports. Default: 0, any free ports. */
  readonly port?: number;
  /** The rack of each node, in id order, for example `['a', 'b', 'c']`. Default: no racks. */
  readonly racks?: readonly string[];
  /** Broker settings, for example `{'num.partitions': 6}`. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>;
  /** Receives the nodes' log lines: all of them, unless `settings` has a `log.level`. */
  readonly onLog?: (line: LogLine) => void;
  /**
   * Client listeners. This and the following options are the keys of cluster.yml, with files
   * relative to the working directory. Default: a plaintext listener named after each protocol.
   */
  readonly listeners?: readonly {
    readonly name: string;
    /** Default: the name, if that is a protocol, or else `kafka`. */
    readonly protocol?: string;
    readonly tls?: boolean;
    readonly clientAuth?: 'none' | 'requested' | 'required';
    readonly sasl?: readonly ('SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'PLAIN' | 'OAUTHBEARER')[];
  }[];
  readonly tls?: Readonly<{
    cert: string;
    key: string;
    ca?: string;
    clientCa?: string;
    principal?: 'subject' | 'cn';
  }>;
  readonly peers?: Readonly<{
    security?: PeerSecurity;
    accept?: readonly PeerSecurity[];
    secretFile?: string;
  }>;
  readonly oauth?: Readonly<{
    jwksUrl: string;
    issuer: string;
    audience: string;
    subjectClaim?: string;
  }>;
  readonly authorization?: Readonly<{
    enabled?: boolean;
    superUsers?: readonly string[];
    allowIfNoAcl?: boolean;
  }>;
  readonly initialUsers?: readonly Readonly<{
    name: string;
    passwordFile?: string;
    credentials?: string;
  }>[];
};

type PeerSecurity = 'none' | 'secret';

/** A log line. Further fields depend on the message. */
export type LogLine = {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly node: number;
  readonly message: string;
  readonly [field: string]: unknown;
};

/**
 * The nodes' clock. It follows real time, stops while the process is stalled, and never goes back.
 * Clients keep using real time.
 */
export type TestClock = {
  /** The cluster's current time, in milliseconds since the Unix epoch. */
  now(): number;
  /**
   * Advances the clock and runs everything that becomes due: elections, session timeouts,
   * retention, compaction. All but the last 11 minutes are skipped in one jump, as after a system
   * suspend.
   */
  advance(ms: number): Promise<void>;
};

/**
 * Every call that takes a node id accepts the result of `leaderOf`. It throws a LograftError
 * (`code` NOT_FOUND, `hint`) for null and for an unknown id.
 */
export type TestCluster = {
  /** The bootstrap list: `host:port` of every node, including those that are down. */
  readonly brokers: string[];
  /** The URL of every node's first HTTP listener. Empty if `listeners` has none. */
  readonly urls: string[];
  readonly nodeIds: readonly number[];
  readonly clock: TestClock;
  /** The `host:port` of a listener on every node, for any protocol. Throws NOT_FOUND. */
  brokersOf(listener: string): string[];
  /** The leader's id, or null if there is none. Throws NOT_FOUND for an unknown partition. */
  leaderOf(topic: string, partition: number): number | null;
  /** Kills a node as `kill -9` does, keeping its disk. Throws NOT_RUNNING if it is down. */
  kill(nodeId: number | null): void;
  /**
   * Stops a node gracefully, transferring leadership first. It waits up to 35 s of cluster time for
   * its RocketMQ clients to poll a new route.
   */
  stop(nodeId: number | null): Promise<void>;
  /**
   * Restarts a node with the same disk and port. Use {@link settle} to wait until it has rejoined.
   * Throws ALREADY_RUNNING or ADDRESS_IN_USE.
   */
  start(nodeId: number | null): Promise<void>;
  /**
   * Disconnects a node from all others, or cuts its link to one, whose traffic a third node then
   * relays. Clients can still reach it.
   */
  cut(nodeId: number | null, otherId?: number | null): void;
  /** Makes each sync on the node's disk take `syncMs`. */
  slowDisk(nodeId: number | null, syncMs: number): void;
  /** Fills the node's disk, so that it rejects writes. */
  fillDisk(nodeId: number | null): void;
  /** Undoes `cut`, `slowDisk` and `fillDisk`. Nodes that are down stay down. */
  heal(): void;
  /**
   * Advances the clock until every partition has a running leader. After a minute of cluster time,
   * throws TIMED_OUT naming one that has none. Throws NOT_RUNNING while a node is down because it
   * crashed.
   */
  settle(): Promise<void>;
  /** Kills all nodes and releases their ports and timers. */
  close(): Promise<void>;
};
