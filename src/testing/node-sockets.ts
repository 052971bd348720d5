/**
 * The socket layer of one simulated thread of a test node. Clients use real sockets through the
 * addon, and peers use in-memory connections. Both deliver their frames, then call `onTurnEnd`
 * once.
 */
import { assert } from '../base/assert.js';
import type { NodeId } from '../base/units.js';
import { type ConnectionId, SocketLayer, type SocketLayerOptions } from '../native/sockets.js';
import type { SocketHandler, Sockets } from '../native/sockets.js';
import type { SocketCounters } from '../native/socket-counters.js';
import { toCounters } from '../native/socket-counters.js';
import type { ClientPort } from './client-port.js';
import { isWireId, type PeerWires, type WireEnd, type WireOwner } from './peer-wires.js';
import type { StartTlsOptions } from '../native/start-tls.js';
import type { ThreadTls } from '../security/tls/thread-tls.js';

export type NodeSocketsOptions = SocketLayerOptions & {
  readonly nodeId: NodeId;
  readonly wires: PeerWires;
  /** Connections being transferred between the node's threads, by pseudo-descriptor. */
  readonly inTransit: Map<number, WireEnd>;
  readonly clientPorts: readonly Pick<ClientPort, 'port' | 'onAccepted' | 'close'>[];
  readonly tls?: ThreadTls | undefined;
  readonly soon: (run: () => void) => void;
  /** Replaces sendfile, because in-memory files have no OS descriptor. */
  readonly readRange: (fd: number, filePosition: number, length: number) => Uint8Array;
};

/** Listener ids. One without a client port never accepts a connection. */
const LISTENERS = { peers: 1, unbound: 2, firstClient: 3 };
const LENGTH_BYTES = 4;

export class NodeSockets implements Sockets, WireOwner {
  readonly #o: NodeSocketsOptions;
  readonly #ends = new Map<ConnectionId, WireEnd>();
  /** Created for the first client connection. */
  #clients: Sockets | null = null;
  #isDestroyed = false;

  constructor(options: NodeSocketsOptions) {
    this.#o = options;
  }

  listen(_host: string, port: number, mode: 'frames' | 'handoff') {
    const { nodeId, wires, clientPorts, handler } = this.#o;
    if (mode === 'frames') {
      wires.listen(nodeId, this);
      return { listenerId: LISTENERS.peers, port };
    }
    const clientPort = clientPorts.find((each) => each.port === port);
    if (clientPort === undefined) return { listenerId: LISTENERS.unbound, port };
    const listenerId = LISTENERS.firstClient + clientPorts.indexOf(clientPort);
    clientPort.onAccepted = (fd) => handler.onAccepted(fd, listenerId);
    return { listenerId, port };
  }

  unlisten(listenerId: number): void {
    if (listenerId === LISTENERS.peers) this.#o.wires.unlisten(this.#o.nodeId);
    this.#o.clientPorts[listenerId - LISTENERS.firstClient]?.close();
  }

  /** `port`: the other node's id. */
  connect(_host: string, port: number): ConnectionId {
    const end = this.#o.wires.connect(this.#o.nodeId, this, port);
    this.#ends.set(end.id, end);
    return end.id;
  }

  adopt(fd: number, leftover?: Uint8Array): ConnectionId {
    const { inTransit, soon } = this.#o;
    const end = inTransit.get(fd);
    if (end === undefined) return this.#layer().adopt(fd, leftover);
    inTransit.delete(fd);
    end.owner = this;
    this.#ends.set(end.id, end);
    soon(() => this.onReadable(end));
    return end.id;
  }

  /** An in-memory connection keeps its unread bytes, so it has no leftover. */
  detach(connId: ConnectionId): { fd: number; leftover: Buffer } {
    const end = this.#ends.get(connId);
    if (end === undefined) return this.#layer().detach(connId);
    const fd = -end.id;
    this.#ends.delete(connId);
    end.owner = null;
    this.#o.inTransit.set(fd, end);
    return { fd, leftover: Buffer.alloc(0) };
  }

  startTls(connId: ConnectionId, options: StartTlsOptions): ConnectionId {
    const layer = this.#layer();
    assert(!this.#ends.has(connId), 'in-memory connections do not use TLS', { connId });
    assert(layer.startTls !== undefined, 'the node has a certificate');
    return layer.startTls(connId, options);
  }

  write(connId: ConnectionId, bytes: Uint8Array, start = 0, stop: number = bytes.length): void {
    const end = this.#ends.get(connId);
    if (end === undefined) this.#clientsOf(connId)?.write(connId, bytes, start, stop);
    else this.#o.wires.write(end, bytes.subarray(start, stop));
  }

  writeAscii(connId: ConnectionId, text: string): void {
    this.write(connId, Buffer.from(text, 'latin1'));
  }

  writeRange(connId: ConnectionId, fd: number, filePosition: number, length: number): void {
    const bytes = this.#o.readRange(fd, filePosition, length);
    if (bytes.length === length) this.write(connId, bytes);
    else this.close(connId);
  }

  outboundBytes(connId: ConnectionId): number {
    return (
      this.#ends.get(connId)?.waitingBytes ?? this.#clientsOf(connId)?.outboundBytes(connId) ?? 0
    );
  }

  heldBytes(connId: ConnectionId): number {
    return this.#ends.get(connId)?.rest.length ?? this.#clientsOf(connId)?.heldBytes(connId) ?? 0;
  }

  setRaw(connId: ConnectionId): void {
    const end = this.#ends.get(connId);
    if (end === undefined) this.#layer().setRaw(connId);
    else end.isRaw = true;
  }

  setHalfOpen(connId: ConnectionId): void {
    this.#layer().setHalfOpen(connId);
  }

  /** In-memory connections have no frame limit. */
  setFrameBytesMax(connId: ConnectionId, bytes: number): void {
    this.#clientsOf(connId)?.setFrameBytesMax(connId, bytes);
  }

  setFrameDeadlineMs(connId: ConnectionId, ms: number): void {
    this.#layer().setFrameDeadlineMs(connId, ms);
  }

  setSendBufferBytes(connId: ConnectionId, bytes: number): void {
    this.#layer().setSendBufferBytes(connId, bytes);
  }

  pauseReading(connId: ConnectionId): void {
    const end = this.#ends.get(connId);
    if (end === undefined) this.#clientsOf(connId)?.pauseReading(connId);
    else if (end.isRaw) this.#o.wires.setPaused(end, true);
  }

  resumeReading(connId: ConnectionId): void {
    const end = this.#ends.get(connId);
    if (end === undefined) this.#clientsOf(connId)?.resumeReading(connId);
    else if (end.isPaused) this.#o.wires.setPaused(end, false);
  }

  remoteAddress(connId: ConnectionId): string {
    return this.#clientsOf(connId)?.remoteAddress(connId) ?? '';
  }

  close(connId: ConnectionId): void {
    const end = this.#ends.get(connId);
    if (end === undefined) {
      this.#clientsOf(connId)?.close(connId);
      return;
    }
    this.#o.wires.close(end);
    this.#o.soon(() => this.#onClosed(end, 'closed here'));
  }

  ref(): void {
    this.#clients?.ref();
  }

  unref(): void {
    this.#clients?.unref();
  }

  counters(): SocketCounters {
    return this.#clients?.counters() ?? toCounters(new Float64Array());
  }

  destroy(): void {
    this.#isDestroyed = true;
    this.#clients?.destroy();
    for (const end of this.#ends.values()) this.#o.wires.close(end);
    this.#ends.clear();
  }

  // --- wires ---------------------------------------------------------------------------------

  onOpened(end: WireEnd): void {
    if (this.#isDestroyed) return;
    this.#ends.set(end.id, end);
    this.#o.handler.onOpened(end.id);
    this.#o.handler.onTurnEnd();
  }

  onReadable(end: WireEnd): void {
    if (this.#isDestroyed) return;
    const { handler } = this.#o;
    const isMine = (): boolean => this.#ends.has(end.id) && !end.isClosed;
    while (isMine()) {
      const { rest } = end;
      const start = end.isRaw ? 0 : LENGTH_BYTES;
      const frameEnd = end.isRaw ? rest.length : framedLength(rest);
      if (frameEnd === 0 || rest.length < frameEnd) break;
      // Consume the frame first: the handler may detach the connection with its unread bytes.
      end.rest = rest.subarray(frameEnd);
      handler.onFrame(end.id, rest, start, frameEnd - start);
    }
    if (isMine() && end.hasEnded) this.#onClosed(end, 'peer closed');
    else handler.onTurnEnd();
  }

  #onClosed(end: WireEnd, reason: string): void {
    if (this.#isDestroyed || !this.#ends.delete(end.id)) return;
    this.#o.wires.close(end);
    this.#o.handler.onClosed(end.id, reason);
    this.#o.handler.onTurnEnd();
  }

  /** Null for an in-memory connection, also after it has closed: the addon rejects its id. */
  #clientsOf(connId: ConnectionId): Sockets | null {
    return isWireId(connId) ? null : this.#clients;
  }

  #layer(): Sockets {
    this.#clients ??= this.#o.tls?.sockets(this.#o) ?? new SocketLayer(this.#o);
    // A destroyed layer ignores late calls, and closes a descriptor that it is given.
    if (this.#isDestroyed) this.#clients.destroy();
    return this.#clients;
  }
}

/** The length of the first frame with its prefix, or 0 if the prefix is incomplete. */
function framedLength(bytes: Buffer): number {
  return bytes.length < LENGTH_BYTES ? 0 : LENGTH_BYTES + bytes.readInt32BE(0);
}

/** Passes every event through `run`. */
export function guardHandler(handler: SocketHandler, run: (event: () => void) => void) {
  return {
    onFrame: (...args) => run(() => handler.onFrame(...args)),
    onTurnEnd: () => run(() => handler.onTurnEnd()),
    onOpened: (id) => run(() => handler.onOpened(id)),
    onAccepted: (fd, listenerId) => run(() => handler.onAccepted(fd, listenerId)),
    onClosed: (id, reason) => run(() => handler.onClosed(id, reason)),
    onReadEnded: (id) => run(() => handler.onReadEnded?.(id)),
    onDrained: (id) => run(() => handler.onDrained(id)),
  } satisfies Required<SocketHandler>;
}
