/** A handler implements one Kafka API: it maps a decoded request to a response, without I/O. */
import type { Api, Decoded, Encodable } from '../../protocol/kafka/schema.js';
import type { ShardService } from '../../service/service.js';
import type { FetchSessions } from './handlers/data/fetch-sessions.js';
import type { ShareSessions } from './handlers/share/share-sessions.js';

/** Calls `respond` exactly once, now or later; null means that nothing is sent (acks=0). */
export type Handler<A extends Api> = (
  context: ShardService,
  request: Decoded<A['request']>,
  info: RequestInfo,
  respond: (response: Encodable<A['response']> | CloseConnection | null) => void,
) => void;

export type RequestInfo = {
  readonly apiVersion: number;
  readonly clientId: string | null;
  /** Shared by all connections of the shard. */
  readonly fetchSessions: FetchSessions;
  readonly shareSessions: ShareSessions;
  /** Called when the client disconnects. A waiting handler adds and removes its own callback. */
  readonly onDisconnect: Set<() => void>;
  /** Called when an urgent request arrives. A long poll then responds with what it has. */
  readonly onUrgentRequest: Set<() => void>;
};

/** A part of a response that is sent from a file with sendfile. */
export type FileRange = {
  readonly fd: number;
  readonly filePosition: number;
  /** The bytes if they are not yet fully written to the file, valid until the next call. */
  readonly readBuffered: () => Uint8Array | null;
};

/** Returned in place of a response: closes the connection and logs the reason. */
export class CloseConnection {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}
