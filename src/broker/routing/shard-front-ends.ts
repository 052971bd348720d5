/** Hosts the front ends of one shard, and maps each client connection to its front end. */
import { assert } from '../../base/assert.js';
import { shardConnectionsMax } from '../../base/limits.js';
import type { NodeId } from '../../base/units.js';
import type { Listener } from '../../config/listeners.js';
import type { FrontEnd, ShardFrontEnd, ShardHost } from '../../frontend/front-end.js';
import type { ConnectionId } from '../../native/sockets.js';
import { ErrorBoundary } from '../../observability/error-boundary.js';
import { REFUSALS } from '../../observability/shard-counters.js';
import type { ShardBackend } from '../../service/backend.js';
import { ShardService } from '../../service/service.js';
import { openSession, type Session } from '../../service/session.js';
import { tasksOf } from '../../service/tasks.js';
import type { MainNotices } from '../runtime/thread-messages.js';
import { connectionsByProtocol, FrontEndSlot } from './front-end-slot.js';
import { rateLimitedWarning, type Warn } from '../../observability/rate-limited-warning.js';
import type { ClientHandshakes, HandshakeRequest } from '../../security/tls/client-handshakes.js';
import type { ThreadTls } from '../../security/tls/thread-tls.js';
import { admitAddress } from '../../service/quota/connection-quota.js';

type Options = Omit<ShardHost, 'moveToMain' | 'onLogin' | 'startTls'> & {
  readonly backend: ShardBackend;
  readonly tls: ThreadTls | undefined;
  readonly sendToMain: (client: MainNotices['client'], transfer: ArrayBuffer[]) => void;
};

type Client = {
  readonly slot: FrontEndSlot<ShardFrontEnd>;
  readonly frontEnd: ShardFrontEnd;
  readonly session: Session;
};

type Accepted = Client & { readonly boundary: ErrorBoundary };

/** Closing a socket with unread input resets it, and the client may then miss the error frame. */
const ABORT_LINGER_MS = 250;

const EVICTED = { kind: 'timeout', reason: 'too many unauthenticated TLS connections' } as const;

export class ShardFrontEnds {
  readonly #options: Options;
  readonly #slots = new Map<string, FrontEndSlot<ShardFrontEnd>>();
  readonly #clients = new Map<ConnectionId, Accepted>();
  readonly #tasks: ErrorBoundary;
  readonly #negotiatingTls = new Set<string>();
  readonly #handshakes: ClientHandshakes | undefined;
  readonly #warnOfHandshake: Warn;
  #successors: readonly NodeId[] | null = null;

  constructor(frontEnds: readonly FrontEnd[], options: Options) {
    this.#options = options;
    this.#tasks = tasksOf(options.backend);
    const { config, clock, logger, counters, sockets } = options;
    const { settings } = config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    const shards = settings['num.shards'];
    const principal = config.cluster.security.tls?.principal;
    this.#handshakes = principal && options.tls?.handshakes({ sockets, clock, principal, shards });
    this.#warnOfHandshake = rateLimitedWarning(logger, clock, 'client connection refused');
    const moveToMain = this.#moveToMain.bind(this);
    const onLogin = (id: ConnectionId) => this.#handshakes?.endLogin(id);
    const startTls = this.#startTls.bind(this);
    const host: ShardHost = {
      config,
      clock,
      logger,
      counters,
      sockets,
      readAt: options.readAt,
      moveToMain,
      onLogin,
      startTls,
    };
    for (const { protocol, loadShard, isPreloaded, negotiatesTls } of frontEnds) {
      if (negotiatesTls) this.#negotiatingTls.add(protocol);
      const create = async () => {
        const frontEnd = new (await loadShard())(host);
        // Its first client must not be told to stay on a node that is draining.
        if (this.#successors !== null) frontEnd.drain?.(this.#successors);
        return frontEnd;
      };
      const slot = new FrontEndSlot({ protocol, connectionsMax, clock, logger, create });
      this.#slots.set(protocol, slot);
      if (isPreloaded) slot.load();
    }
  }

  get connections(): Record<string, number> {
    return connectionsByProtocol(this.#slots);
  }

  /** Omits connections in a TLS handshake. */
  sessions(): Session[] {
    return Array.from(this.#clients.values(), ({ session }) => session);
  }

  disconnect(session: Session): void {
    for (const [id, client] of this.#clients) {
      if (client.session !== session) continue;
      if (client.frontEnd.disconnect === undefined) this.#options.sockets.close(id);
      else client.boundary.run(() => client.frontEnd.disconnect?.(id));
    }
  }

  load(protocol: string): void {
    this.#slots.get(protocol)?.load();
  }

  adopt(fd: number, listener: Listener): void {
    const { config, sockets, clock } = this.#options;
    const { protocol } = listener;
    const slot = this.#slots.get(protocol);
    assert(slot !== undefined, 'the protocol is registered', { protocol });
    if (slot.isFull) this.#handshakes?.closeOldest(protocol);
    const isAdmitted = slot.admit(fd, (frontEnd) => {
      const id = sockets.adopt(fd);
      const sendBufferBytes = config.cluster.settings['socket.send.buffer.bytes'];
      if (sendBufferBytes > 0) sockets.setSendBufferBytes(id, sendBufferBytes);
      const session = openSession(listener, sockets.remoteAddress(id), clock.wallMs());
      if (!admitAddress(this.#options.backend, session.peer.host)) {
        slot.release();
        sockets.close(id);
        return;
      }
      if (listener.tls && !this.#negotiatingTls.has(protocol))
        this.#startHandshake(id, { slot, frontEnd, session });
      else this.#accept(id, { slot, frontEnd, session });
    });
    if (!isAdmitted) this.#refuse(fd, protocol, slot.connections);
  }

  /** Like the other socket events, returns false if the connection is not a client's. */
  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): boolean {
    const client = this.#clients.get(id);
    if (client === undefined) {
      return this.#inHandshake(id, (handshakes) => handshakes.onData(id, bytes, start, length));
    }
    try {
      if (!client.boundary.hasFailed) client.frontEnd.onData(id, bytes, start, length);
    } catch (error) {
      client.boundary.fail(error);
    }
    return true;
  }

  onEvent(id: ConnectionId, event: 'onReadEnded' | 'onDrained'): boolean {
    const client = this.#clients.get(id);
    if (client === undefined) return this.#handshakes?.owns(id) === true;
    if (!client.boundary.hasFailed) client.boundary.run(() => client.frontEnd[event]?.(id));
    return true;
  }

  onClosed(id: ConnectionId, reason: string): boolean {
    const client = this.#release(id);
    if (client === undefined) {
      return this.#inHandshake(id, (handshakes) => handshakes.onClosed(id, reason));
    }
    client.boundary.run(() => client.frontEnd.onClosed(id, reason));
    return true;
  }

  tick(): void {
    this.#tasks.run(() => this.#handshakes?.tick());
    this.#callAll('tick');
  }

  /** Returns the connections that still depend on this node. */
  drain(successors: readonly NodeId[]): number {
    this.#successors = successors;
    let count = 0;
    for (const { frontEnd } of this.#slots.values()) {
      this.#tasks.run(() => {
        count += frontEnd?.drain?.(successors) ?? 0;
      });
    }
    return count;
  }

  retire(): void {
    this.#callAll('retire');
  }

  /** Closes the connections that wait for their front end to load, and any that arrive later. */
  refuseWaiting(): void {
    for (const slot of this.#slots.values()) slot.close();
  }

  stop(): void {
    this.#handshakes?.stop();
    for (const slot of this.#slots.values()) slot.close();
    this.#callAll('stop');
  }

  #callAll(method: 'tick' | 'retire' | 'stop'): void {
    for (const { frontEnd } of this.#slots.values()) this.#tasks.run(() => frontEnd?.[method]?.());
  }

  #accept(id: ConnectionId, client: Client, resume?: ShardFrontEnd['accept']): void {
    const { backend } = this.#options;
    const { frontEnd, session } = client;
    const boundary: ErrorBoundary = new ErrorBoundary(backend, {
      describe: () => ({ listener: session.listener.name, client: session.peer.host }),
      end: () => this.#abort(id, boundary),
    });
    this.#clients.set(id, { ...client, boundary });
    boundary.run(() => {
      const service = new ShardService(backend, session, boundary);
      if (resume === undefined) frontEnd.accept(id, service);
      else resume(id, service);
    });
  }

  /** Nothing here depends on the front end, except for the error frame. */
  #abort(id: ConnectionId, boundary: ErrorBoundary): void {
    const { sockets, clock } = this.#options;
    const frontEnd = this.#clients.get(id)?.frontEnd;
    clock.after(ABORT_LINGER_MS, () => {
      if (this.#clients.has(id)) sockets.close(id);
      boundary.release();
    });
    if (frontEnd?.abort !== undefined) frontEnd.abort(id);
    else if (frontEnd !== undefined) sockets.close(id);
  }

  #release(id: ConnectionId): Accepted | undefined {
    const client = this.#clients.get(id);
    this.#clients.delete(id);
    client?.slot.release();
    this.#handshakes?.endLogin(id);
    return client;
  }

  #startTls(id: ConnectionId, resume: ShardFrontEnd['accept']): void {
    const client = this.#clients.get(id);
    assert(client !== undefined, 'the connection belongs to a front end', { id });
    this.#clients.delete(id);
    this.#startHandshake(id, client, resume);
  }

  #startHandshake(plainId: ConnectionId, client: Client, resume?: ShardFrontEnd['accept']): void {
    const { session, slot } = client;
    const { listener, peer } = session;
    assert(this.#handshakes !== undefined, 'a TLS listener has a certificate');
    const { authenticator } = this.#options.backend;
    const onEvicted = () => authenticator.record(session, EVICTED);
    const request: HandshakeRequest = {
      listener,
      onSecure: (id, principal) => {
        if (listener.sasl.length > 0) this.#handshakes?.awaitLogin(id, onEvicted);
        // As in Kafka, a certificate does not replace SASL on a listener that has both.
        if (principal === null || listener.sasl.length > 0) this.#accept(id, client, resume);
        else this.#accept(id, { ...client, session: { ...session, principal } }, resume);
      },
      onFailed: (reason) => {
        slot.release();
        if (reason !== null)
          this.#warnOfHandshake({ listener: listener.name, client: peer.host, reason });
      },
    };
    this.#handshakes.add(plainId, request, resume !== undefined);
  }

  #inHandshake(id: ConnectionId, handle: (handshakes: ClientHandshakes) => void): boolean {
    if (!this.#handshakes?.owns(id)) return false;
    try {
      handle(this.#handshakes);
    } catch (error) {
      this.#tasks.report('connection', error);
      this.#options.sockets.close(id);
    }
    return true;
  }

  #refuse(fd: number, protocol: string, connections: number): void {
    const { sockets, logger, counters } = this.#options;
    const id = sockets.adopt(fd);
    const client = sockets.remoteAddress(id);
    logger.warn({ protocol, client, connections }, 'too many client connections');
    const counter = (REFUSALS as readonly string[]).indexOf(`${protocol}-connection`);
    if (counter >= 0) counters.add('refusals', counter);
    sockets.close(id);
  }

  #moveToMain(id: ConnectionId, session: Session, unread: Uint8Array): boolean {
    const { sockets, sendToMain } = this.#options;
    assert(this.#clients.has(id), 'the connection belongs to a front end', { id });
    try {
      const { fd, leftover } = sockets.detach(id);
      this.#release(id);
      // Transferred unless pooled: in a flood of connections, copies would pile up as garbage.
      const input = leftover.length === 0 ? unread : Buffer.concat([unread, leftover]);
      const ownsBuffer = input.length > 0 && input.length === input.buffer.byteLength;
      sendToMain({ fd, session, unread: input }, ownsBuffer ? [input.buffer as ArrayBuffer] : []);
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOTCONN') throw error;
      return false;
    }
  }
}
