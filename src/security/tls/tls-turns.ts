/**
 * Batches the events of TLS connections into turns. They join the native layer's turn if this event
 * loop iteration has one, and otherwise get their own after the poll phase.
 */
import { failStop } from '../../base/fail-stop.js';
import type { SocketHandler } from '../../native/sockets.js';
import type { TlsConnection } from './tls-connection.js';

/** Holds the frames of one turn that span TLS records. Further ones get their own buffers. */
const SLAB_BYTES = 8 << 20;

export class TlsTurns {
  readonly #handler: SocketHandler;
  readonly #toDeliver = new Set<TlsConnection>();
  readonly #toFlush = new Set<TlsConnection>();
  readonly #slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
  #slabUsed = 0;
  #isScheduled = false;
  #isInTurn = false;
  #isStopped = false;

  constructor(handler: SocketHandler) {
    this.#handler = handler;
  }

  nativeHandler(): SocketHandler {
    const handler = this.#handler;
    return {
      onFrame: (id, bytes, start, length) => handler.onFrame(id, bytes, start, length),
      onOpened: (id) => handler.onOpened(id),
      onAccepted: (fd, listenerId) => handler.onAccepted(fd, listenerId),
      onClosed: (id, reason) => handler.onClosed(id, reason),
      onReadEnded: (id) => handler.onReadEnded?.(id),
      onDrained: (id) => handler.onDrained(id),
      onTurnEnd: () => this.#runTurn(),
    };
  }

  wantDelivery(connection: TlsConnection): void {
    this.#toDeliver.add(connection);
    this.#schedule();
  }

  wantFlush(connection: TlsConnection): void {
    this.#toFlush.add(connection);
    if (!this.#isInTurn) this.#schedule();
  }

  allocate(length: number): Buffer {
    const start = this.#slabUsed;
    if (start + length > SLAB_BYTES) return Buffer.allocUnsafeSlow(length);
    this.#slabUsed += length;
    return this.#slab.subarray(start, this.#slabUsed);
  }

  stop(): void {
    this.#isStopped = true;
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      if (this.#toDeliver.size > 0) this.#runTurn();
      else this.#flush();
    });
  }

  #runTurn(): void {
    this.#isInTurn = true;
    for (const connection of takeAll(this.#toDeliver)) {
      try {
        connection.deliver();
      } catch (error) {
        failStop(error);
      }
    }
    try {
      if (!this.#isStopped) this.#handler.onTurnEnd();
    } finally {
      this.#isInTurn = false;
      this.#slabUsed = 0;
      this.#flush();
    }
  }

  #flush(): void {
    for (const connection of takeAll(this.#toFlush)) connection.flush();
  }
}

function takeAll<T>(set: Set<T>): T[] {
  if (set.size === 0) return [];
  const all = [...set];
  set.clear();
  return all;
}
