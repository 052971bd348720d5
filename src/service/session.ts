/** A session is immutable plain data, so it can move between threads with its socket. */
import type { WallMs } from '../base/units.js';
import { type Address, type Listener, requiresAuthentication } from '../config/listeners.js';
import { LOGIN_MS_MAX } from '../security/sasl/login.js';

/** The identity of one client connection. */
export type Session = {
  readonly listener: Listener;
  readonly peer: Address;
  /** `User:NAME`, or null until the client has authenticated as its listener requires. */
  readonly principal: string | null;
  /** For the first login. On the wall clock, which is the same on all threads. */
  readonly loginDeadlineMs?: WallMs | undefined;
};

/** Kafka's principal for a client that need not authenticate. */
export const ANONYMOUS = 'User:ANONYMOUS';

/** `remoteAddress` is `host:port`, or empty if the client has already disconnected. */
export function openSession(listener: Listener, remoteAddress: string, nowMs: WallMs): Session {
  const [, host = '', port = 0] = /^(.*):(\d+)$/.exec(remoteAddress) ?? [];
  const principal = requiresAuthentication(listener) ? null : ANONYMOUS;
  const loginDeadlineMs = principal === null ? nowMs + LOGIN_MS_MAX : undefined;
  return { listener, peer: { host, port: Number(port) }, principal, loginDeadlineMs };
}
