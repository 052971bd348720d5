/**
 * In-memory, TCP-like byte streams ("wires") between the nodes of a test cluster. Writes are
 * delivered asynchronously and in order. A network partition ("cut") holds back both data and close
 * notifications until it heals.
 *
 *     writer ── waiting ──(no cut)──▶ rest ──▶ frames of the owner
 */
import type { NodeId } from '../base/units.js';
import type { ConnectionId } from '../native/sockets.js';

/** The socket layer that owns an endpoint. */
export type WireOwner = {
  /** Data or end of stream is available. */
  onReadable(end: WireEnd): void;
  /** An outgoing or incoming connection was established. */
  onOpened(end: WireEnd): void;
};

/** One end of a wire. */
export type WireEnd = {
  readonly id: ConnectionId;
  readonly nodeId: NodeId;
  other: WireEnd | null;
  /** Null during a transfer between threads. */
  owner: WireOwner | null;
  /** Written but not yet delivered. */
  waiting: Buffer[];
  waitingBytes: number;
  /** Delivered but not yet read. */
  rest: Buffer;
  /** Closed locally: no more reads or writes. */
  isClosed: boolean;
  /** Closed by the peer, and all its data has been delivered. */
  hasEnded: boolean;
  isDeliveryScheduled: boolean;
  /** Read without framing. */
  isRaw: boolean;
  /** Not read, so the other end's writes keep waiting. */
  isPaused: boolean;
};

/** Avoids the ids of real connections, which start at 0. */
const FIRST_ID = 2 ** 40;
const NOTHING = Buffer.alloc(0);

export function isWireId(connId: ConnectionId): boolean {
  return connId >= FIRST_ID;
}

export class PeerWires {
  readonly #soon: (run: () => void) => void;
  readonly #listeners = new Map<NodeId, WireOwner>();
  readonly #ends = new Set<WireEnd>();
  readonly #cuts = new Set<string>();
  #nextId = FIRST_ID;

  constructor(soon: (run: () => void) => void) {
    this.#soon = soon;
  }

  listen(nodeId: NodeId, owner: WireOwner): void {
    this.#listeners.set(nodeId, owner);
  }

  unlisten(nodeId: NodeId): void {
    this.#listeners.delete(nodeId);
  }

  /** Starts connecting. Across a cut there is no response, so the caller must time out. */
  connect(from: NodeId, owner: WireOwner, to: NodeId): WireEnd {
    const end = this.#newEnd(from, owner);
    this.#soon(() => {
      if (end.isClosed || this.isCut(from, to)) return;
      const listener = this.#listeners.get(to);
      if (listener === undefined) {
        end.hasEnded = true;
        owner.onReadable(end);
        return;
      }
      end.other = this.#newEnd(to, listener);
      end.other.other = end;
      listener.onOpened(end.other);
      if (!end.isClosed) owner.onOpened(end);
    });
    return end;
  }

  /** Keeps a copy of the bytes. */
  write(end: WireEnd, bytes: Uint8Array): void {
    if (end.isClosed || end.hasEnded || bytes.length === 0) return;
    end.waiting.push(Buffer.from(bytes));
    end.waitingBytes += bytes.length;
    this.#deliverLater(end);
  }

  setPaused(end: WireEnd, isPaused: boolean): void {
    end.isPaused = isPaused;
    if (!isPaused && end.other !== null) this.#deliverLater(end.other);
  }

  /** Earlier writes are still delivered. */
  close(end: WireEnd): void {
    if (end.isClosed) return;
    end.isClosed = true;
    end.rest = NOTHING;
    if (end.isPaused) this.setPaused(end, false);
    this.#deliverLater(end);
  }

  /** Closes the listener and all connections of a node, as process exit does. */
  closeAll(nodeId: NodeId): void {
    this.#listeners.delete(nodeId);
    for (const end of [...this.#ends]) if (end.nodeId === nodeId) this.close(end);
  }

  cut(a: NodeId, b: NodeId): void {
    this.#cuts.add(pairOf(a, b));
  }

  isCut(a: NodeId, b: NodeId): boolean {
    return this.#cuts.has(pairOf(a, b));
  }

  heal(): void {
    this.#cuts.clear();
    for (const end of this.#ends) this.#deliverLater(end);
  }

  #newEnd(nodeId: NodeId, owner: WireOwner): WireEnd {
    const end: WireEnd = {
      id: this.#nextId++,
      nodeId,
      other: null,
      owner,
      waiting: [],
      waitingBytes: 0,
      rest: NOTHING,
      isClosed: false,
      hasEnded: false,
      isDeliveryScheduled: false,
      isRaw: false,
      isPaused: false,
    };
    this.#ends.add(end);
    return end;
  }

  #deliverLater(end: WireEnd): void {
    if (end.isDeliveryScheduled) return;
    end.isDeliveryScheduled = true;
    this.#soon(() => {
      end.isDeliveryScheduled = false;
      this.#deliver(end);
    });
  }

  #deliver(end: WireEnd): void {
    const { other, waiting } = end;
    if (other === null) {
      if (end.isClosed) this.#ends.delete(end);
      return;
    }
    if (this.isCut(end.nodeId, other.nodeId) || other.isPaused) return;
    if (end.isClosed) this.#ends.delete(end);
    if (waiting.length === 0 && !end.isClosed) return;
    end.waiting = [];
    end.waitingBytes = 0;
    if (other.isClosed) return;
    if (waiting.length > 0) other.rest = joined(other.rest, waiting);
    other.hasEnded = end.isClosed;
    other.owner?.onReadable(other);
  }
}

function joined(rest: Buffer, pieces: readonly Buffer[]): Buffer {
  const [first] = pieces;
  const isAlone = rest.length === 0 && pieces.length === 1;
  return isAlone && first !== undefined ? first : Buffer.concat([rest, ...pieces]);
}

function pairOf(a: NodeId, b: NodeId): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}
