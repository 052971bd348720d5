/**
 * The contract between the broker and a protocol front end. The broker listens, spreads connections
 * over the shards, enforces max.connections and opens sessions. A front end holds a codec, a
 * connection state machine and a mapping to the service layer.
 *
 * The broker calls each connection inside its error boundary, `service.boundary`, as do the
 * callbacks and the clock of its service. A front end passes its own loops over connections, and
 * promises that nothing awaits, through it too.
 */
import type { Socket } from 'node:net';
import type { TimerClock } from '../base/clock.js';
import type { NodeId } from '../base/units.js';
import type { BrokerConfig } from '../config/config.js';
import type { ConnectionId, Sockets } from '../native/sockets.js';
import type { ErrorBoundary } from '../observability/error-boundary.js';
import type { Logger } from '../observability/logger.js';
import type { ShardCounters } from '../observability/shard-counters.js';
import type { MainService, ShardService } from '../service/service.js';
import type { Session } from '../service/session.js';

export type FrontEnd = {
  /** Appears in metric labels, log lines and the status document. */
  readonly protocol: string;
  /** Loads the code at startup instead of on the first connection. */
  readonly isPreloaded?: boolean;
  /** Connections of a TLS listener start in plaintext. The front end must insist on `startTls`. */
  readonly negotiatesTls?: boolean;
  /** Imports the class that each shard instantiates. */
  loadShard(): Promise<new (host: ShardHost) => ShardFrontEnd>;
  /** Imports the class that receives the connections of {@link ShardHost.moveToMain}. */
  loadMain?(): Promise<new (host: MainHost) => MainFrontEnd>;
};

export type ShardHost = {
  readonly config: BrokerConfig;
  readonly clock: TimerClock;
  readonly logger: Logger;
  readonly counters: ShardCounters;
  readonly sockets: Sockets;
  /**
   * Reads from a log range's file, and returns the byte count. The descriptor of a range is valid
   * only here and in `sockets.writeRange`, because the disk may be in memory. Throws errno errors.
   */
  readonly readAt: (
    fd: number,
    filePosition: number,
    bytes: Uint8Array,
    start: number,
    length: number,
  ) => number;
  /**
   * Moves a connection with no pending output to the main thread, with its session and unprocessed
   * input, which the caller must own and not use again. Returns false if the connection has already
   * closed; only then does `onClosed` follow.
   */
  moveToMain(id: ConnectionId, session: Session, unread: Uint8Array): boolean;
  /**
   * Takes a raw connection away for a TLS handshake. It returns through `accept` under a new id, or
   * closes without `onClosed`.
   */
  startTls(id: ConnectionId, accept: ShardFrontEnd['accept']): void;
  /** Call when a client of a SASL listener has logged in. Until then it may be evicted. */
  readonly onLogin: (id: ConnectionId) => void;
};

export type ShardFrontEnd = {
  /** Input arrives as length-prefixed frames, unless this calls `sockets.setRaw`. */
  accept(id: ConnectionId, service: ShardService): void;
  /** The bytes are valid until the end of the event loop iteration. */
  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void;
  onClosed(id: ConnectionId, reason: string): void;
  /** The client shut down its sending side. Requires `sockets.setHalfOpen`. */
  onReadEnded?(id: ConnectionId): void;
  /** The outbound queue went from more than half full to empty. */
  onDrained?(id: ConnectionId): void;
  /** Closes a connection for an administrator, and says so. Default: closes the socket. */
  disconnect?(id: ConnectionId): void;
  /**
   * The connection's code has thrown, so its state may be broken. Sends the protocol's error frame
   * without waiting for anything. The broker drops further input and closes the socket.
   */
  abort?(id: ConnectionId): void;
  /** Called periodically, for timeouts. */
  tick?(): void;
  /**
   * The broker is going to shut down, and serves as usual until then. Point clients to the first
   * suitable node of `successors`. Returns the connections that still depend on this node. Called
   * repeatedly, until that is 0 or `controlled.shutdown.drain.ms` has passed.
   */
  drain?(successors: readonly NodeId[]): number;
  /** The broker is about to shut down, and still reaches its peers. Called any number of times. */
  retire?(): void;
  /** The broker is shutting down: start no more requests. */
  stop(): void;
};

export type MainHost = {
  readonly config: BrokerConfig;
  readonly logger: Logger;
  /** The version of lograft. */
  readonly version: string;
  readonly tasks: ErrorBoundary;
  /** Returns a new service object; cheap enough to call for each request. */
  service(session: Session): MainService;
};

export type MainFrontEnd = {
  accept(socket: Socket, session: Session): void;
  /** Finishes the requests in progress. The broker then destroys the remaining sockets. */
  close(): Promise<void>;
};
