/** A session is plain data, so it can move between threads with its socket. */
import { randomUUID } from 'node:crypto';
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
  /** The node's own work, to which no ACL applies. A front end never holds such a session. */
  readonly isInternal?: true;
  readonly connection: ConnectionRecord;
};

/** Shared by the sessions of one connection. It serves listings, never authorization. */
type ConnectionRecord = {
  /** Unique in the cluster. Ids sort by `openedAtMs`. */
  readonly id: string;
  readonly openedAtMs: WallMs;
  /** Of the latest login, if any. */
  principal: string | null;
  /** Empty if the client has not named itself. */
  clientName: string;
};

/** Kafka's principal for a client that need not authenticate. */
export const ANONYMOUS = 'User:ANONYMOUS';

/** `remoteAddress` is `host:port`, or empty if the client has already disconnected. */
export function openSession(listener: Listener, remoteAddress: string, nowMs: WallMs): Session {
  const [, host = '', port = 0] = /^(.*):(\d+)$/.exec(remoteAddress) ?? [];
  const principal = requiresAuthentication(listener) ? null : ANONYMOUS;
  const loginDeadlineMs = principal === null ? nowMs + LOGIN_MS_MAX : undefined;
  const openedAtMs = Math.round(nowMs);
  const id = `${openedAtMs.toString(36).padStart(9, '0')}-${randomUUID()}`;
  const connection = { id, openedAtMs, principal: null, clientName: '' };
  return { listener, peer: { host, port: Number(port) }, principal, loginDeadlineMs, connection };
}
