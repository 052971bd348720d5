/** Listeners and sessions. Both are plain data, so they can move between threads with a socket. */

type Address = { readonly host: string; readonly port: number };

export type Listener = {
  /** Unique within a node. */
  readonly name: string;
  /** The front end that serves this listener's connections. */
  readonly protocol: string;
  readonly address: Address;
  /** The address that clients are told to connect to. */
  readonly advertised: Address;
};

/** The identity of one client connection. */
export type Session = {
  readonly listener: Listener;
  readonly peer: Address;
  readonly principal: string;
};

/** Kafka's principal for a client that has not authenticated. */
const ANONYMOUS = 'User:ANONYMOUS';

/** `remoteAddress` is `host:port`, or empty if the client has already disconnected. */
export function openSession(listener: Listener, remoteAddress: string): Session {
  const [, host = '', port = 0] = /^(.*):(\d+)$/.exec(remoteAddress) ?? [];
  return { listener, peer: { host, port: Number(port) }, principal: ANONYMOUS };
}
