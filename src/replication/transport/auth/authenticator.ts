/**
 * Runs the handshakes of one thread's peer connections, dialed and accepted. It takes all events of
 * a connection until the other side is authenticated, so links and channels never see a frame from
 * an unauthenticated source. With the method `none`, dialed connections bypass it.
 */
import { randomBytes } from 'node:crypto';
import { assert } from '../../../base/assert.js';
import type { NodeId } from '../../../base/units.js';
import type { ConnectionId } from '../../../native/sockets.js';
import { GreetingCheck, type GreetingCheckOptions } from '../greeting-check.js';
import { acceptHello, type Greeting, HELLO_BYTES_MAX } from '../peer-frame.js';
import type { PeerLink } from '../peer-link.js';
import { PendingConnections } from '../pending-connections.js';
import type { FailureCause } from './auth-failures.js';
import { isSameRoute, NONCE_BYTES, type Preface, type Route } from './auth-frames.js';
import {
  acceptHandshake,
  dialHandshake,
  type Handshake,
  type HandshakeContext,
  HandshakeError,
  type HandshakeInput,
  REJECTED_BY_PEER,
  readFrame,
} from './handshake.js';
import type { PeerSecurity } from './peer-security.js';

/** 5 s. The owner of a dialed connection has its own timeout. */
const ACCEPT_TICKS_MAX = 100;

export type AuthenticatorOptions = GreetingCheckOptions & {
  readonly security: PeerSecurity;
  /** Opens a connection on the link's route. */
  readonly connect: (link: PeerLink) => ConnectionId;
  readonly linkFrom: (nodeId: NodeId, shard: number) => PeerLink | undefined;
  /** `dialId` came from `connect`. The connection continues as `connId`, which TLS changes. */
  readonly onDialed: (dialId: ConnectionId, connId: ConnectionId) => void;
  readonly onDialFailed: (dialId: ConnectionId, reason: string) => void;
  readonly onGreeting: (connId: ConnectionId, greeting: Greeting, stallKey: Uint8Array) => void;
  readonly onStallChannel: (link: PeerLink, connId: ConnectionId) => void;
};

export type PeerDialer = Pick<Authenticator, 'connect' | 'close'>;

type Attempt = {
  /** Differs from `connId` once TLS has started. */
  readonly firstId: ConnectionId;
  connId: ConnectionId;
  readonly preface: Preface;
  readonly address: string;
  /** Null for an accepted connection. */
  readonly dialedFor: PeerLink | null;
  /** Null while connecting. */
  steps: Handshake<void> | null;
};

export class Authenticator {
  readonly #options: AuthenticatorOptions;
  readonly #greetings: GreetingCheck;
  /** By `firstId` and by `connId`. */
  readonly #attempts = new Map<ConnectionId, Attempt>();
  readonly #accepted = new PendingConnections<Attempt>(ACCEPT_TICKS_MAX, (attempt, reason) =>
    this.#fail(attempt, 'incomplete', reason),
  );

  constructor(options: AuthenticatorOptions) {
    this.#options = options;
    this.#greetings = new GreetingCheck(options);
  }

  owns(connId: ConnectionId): boolean {
    return this.#attempts.size > 0 && this.#attempts.has(connId);
  }

  /** Dials a link or one of its channels. */
  connect(link: PeerLink, channel?: Route['channel']): ConnectionId {
    const { security, self } = this.#options;
    const connId = this.#options.connect(link);
    if (security.method === 'none') return connId;
    const { nodeId, shard } = self();
    const route = { nodeId, shard, toNode: link.nodeId, toShard: link.shard, channel };
    const preface = { ...route, method: security.method, nonce: randomBytes(NONCE_BYTES) };
    this.#add(connId, preface, dialedAddress(link), link);
    return connId;
  }

  /** Takes a connection whose method the peer listener has accepted. */
  accept(connId: ConnectionId, preface: Preface): void {
    const attempt = this.#add(connId, preface, this.#options.sockets.remoteAddress(connId), null);
    this.#accepted.add(attempt, attempt.address);
    const isStall = preface.channel === 'stall';
    attempt.steps = isStall ? this.#acceptStallChannel(attempt) : this.#acceptGreeting(attempt);
    this.#advance(attempt, null);
  }

  /** Closes a connection, during or after its handshake. */
  close(connId: ConnectionId): void {
    const attempt = this.#attempts.get(connId);
    if (attempt !== undefined) this.#remove(attempt);
    this.#options.sockets.close(attempt?.connId ?? connId);
  }

  onOpened(connId: ConnectionId): void {
    const attempt = this.#attempts.get(connId);
    if (!attempt?.dialedFor) return;
    attempt.steps = this.#dial(attempt, attempt.dialedFor);
    this.#advance(attempt, null);
  }

  onFrame(connId: ConnectionId, frame: Uint8Array): void {
    const attempt = this.#attempts.get(connId);
    if (attempt?.connId === connId) this.#advance(attempt, frame);
  }

  onClosed(connId: ConnectionId, reason: string): void {
    const attempt = this.#attempts.get(connId);
    if (attempt === undefined) return;
    if (attempt.connId !== attempt.firstId) {
      this.#fail(attempt, 'tls', `${reason}; check both nodes' certificates and tls.ca`);
    } else if (attempt.dialedFor === null) this.#fail(attempt, 'incomplete', reason);
    // The peer is down, which is not an authentication failure.
    else this.#abandon(attempt, reason);
  }

  /** The peer refused a link that was dialed with the method `none`. */
  onAuthenticationRequired(link: PeerLink): void {
    const failure = { cause: 'method', detail: REJECTED_BY_PEER.method } as const;
    const address = dialedAddress(link);
    this.#options.security.failures.record({ peer: link.nodeId, address, ...failure });
  }

  tick(): void {
    this.#accepted.tick();
  }

  *#dial(attempt: Attempt, link: PeerLink): Handshake<void> {
    const stallKey = yield* dialHandshake(this.#contextOf(attempt, link.stallKey));
    if (attempt.preface.channel === undefined) link.stallKey = stallKey;
    this.#remove(attempt);
    this.#options.onDialed(attempt.firstId, attempt.connId);
  }

  *#acceptGreeting(attempt: Attempt): Handshake<void> {
    const stallKey = yield* acceptHandshake(this.#contextOf(attempt, null));
    const frame = yield* readFrame();
    const greeting = acceptHello(frame, 0, frame.length);
    if (typeof greeting !== 'string' && !isSameRoute(greeting, attempt.preface)) {
      throw new HandshakeError('identity', 'the greeting differs from the authenticated identity');
    }
    this.#remove(attempt);
    if (!this.#greetings.admit(attempt.connId, greeting)) return;
    this.#options.onGreeting(attempt.connId, greeting, stallKey);
  }

  /** The key identifies the link. No greeting is read, so the channel can only affect liveness. */
  *#acceptStallChannel(attempt: Attempt): Handshake<void> {
    const link = this.#options.linkFrom(attempt.preface.nodeId, attempt.preface.shard);
    const stallKey = link?.stallKey ?? null;
    yield* acceptHandshake(this.#contextOf(attempt, stallKey));
    // The beacon can share the socket only after the proof has been sent.
    yield* readFrame();
    if (link?.stallKey !== stallKey) return this.#abandon(attempt, 'its link was closed');
    this.#remove(attempt);
    this.#options.onStallChannel(link, attempt.connId);
  }

  #contextOf(attempt: Attempt, stallKey: Uint8Array | null): HandshakeContext {
    const { sockets, security, self } = this.#options;
    const { preface } = attempt;
    const stallKeys = stallKey === null ? [] : [stallKey];
    return {
      self: self().nodeId,
      preface,
      secrets: preface.channel === 'stall' ? stallKeys : security.secrets,
      hosts: security.hosts,
      send: (frame) => sockets.write(attempt.connId, frame),
      startTls: (role, lastFrame) => this.#startTls(attempt, role, lastFrame),
    };
  }

  #startTls(attempt: Attempt, role: 'client' | 'server', lastFrame?: Uint8Array): void {
    const { sockets } = this.#options;
    assert(sockets.startTls !== undefined, 'TLS is configured if peers use it');
    try {
      attempt.connId = sockets.startTls(attempt.connId, {
        role,
        trust: 'peers',
        certificate: 'required',
        ...(lastFrame && { preface: lastFrame }),
        onSecure: (connId, certificate) => {
          if (this.owns(connId)) this.#advance(attempt, certificate);
        },
      });
    } catch (error) {
      // The other side has closed the connection, or responded before the preface was sent.
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'ENOTCONN' && code !== 'EBUSY') throw error;
      throw new HandshakeError('incomplete', `cannot start TLS: ${code}`);
    }
    this.#track(attempt);
  }

  #advance(attempt: Attempt, input: HandshakeInput): void {
    try {
      attempt.steps?.next(input);
    } catch (error) {
      if (!(error instanceof HandshakeError)) throw error;
      // A stall key is stale if the link was just replaced, which is no misconfiguration.
      const isStall = attempt.preface.channel === 'stall';
      if (isStall) this.#fail(attempt, 'incomplete', 'the stall channel matches no open link');
      else this.#fail(attempt, error.reason, error.message);
    }
  }

  #fail(attempt: Attempt, cause: FailureCause, detail: string): void {
    const { dialedFor, preface, address } = attempt;
    const peer = (dialedFor ?? preface).nodeId;
    this.#options.security.failures.record({ peer, address, cause, detail });
    this.#abandon(attempt, detail);
  }

  #abandon({ firstId, dialedFor }: Attempt, reason: string): void {
    this.close(firstId);
    if (dialedFor !== null) this.#options.onDialFailed(firstId, reason);
  }

  #add(connId: ConnectionId, preface: Preface, address: string, link: PeerLink | null): Attempt {
    const attempt = { firstId: connId, connId, preface, address, dialedFor: link, steps: null };
    this.#track(attempt);
    return attempt;
  }

  #track(attempt: Attempt): void {
    this.#attempts.set(attempt.connId, attempt);
    this.#options.sockets.setFrameBytesMax(attempt.connId, HELLO_BYTES_MAX);
  }

  #remove(attempt: Attempt): void {
    this.#attempts.delete(attempt.firstId);
    this.#attempts.delete(attempt.connId);
    this.#accepted.delete(attempt);
  }
}

function dialedAddress({ dialed }: PeerLink): string {
  return `${dialed?.address}:${dialed?.port}`;
}
