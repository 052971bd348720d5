/** The in-memory connections of `lograft/testing`, with random delays, for peers and clients. */
import type { Prng } from '#src/base/prng.js';
import type { ConnectionId } from '#src/native/sockets.js';
import { NodeSockets, type NodeSocketsOptions } from '#src/testing/node-sockets.js';
import { PeerWires, type WireEnd } from '#src/testing/peer-wires.js';
import { isDiskTrouble } from '../node-parts.js';
import type { World } from '../world.js';

const DELAY_MS_MIN = 0.05;

/** Clients connect to this address. Cuts are between node ids, so clients reach both sides. */
export function kafkaPortOf(nodeId: number): number {
  return 100 + nodeId;
}

export class StreamNetwork {
  readonly wires: PeerWires;
  #slowdown = 1;

  constructor(world: World, random: Prng, delayMsMax: number) {
    this.wires = new PeerWires((run) =>
      world.after(DELAY_MS_MIN + random.float() * delayMsMax * this.#slowdown, run),
    );
  }

  /** Cuts both directions, because a TCP stream stalls without acknowledgements. */
  cut(from: number, to: number): void {
    this.wires.cut(from, to);
  }

  slowDown(factor: number): void {
    this.#slowdown = factor;
  }

  heal(): void {
    this.#slowdown = 1;
    this.wires.heal();
  }

  calm(): void {
    this.heal();
  }
}

type Owner = {
  /** Runs an event in the process, or later if it is paused. */
  run(event: () => void): void;
  readonly isAlive: boolean;
};

/** Sockets that deliver nothing to a paused process, and send nothing for a killed one. */
export class SimSockets extends NodeSockets {
  readonly #owner: Owner;

  constructor(options: NodeSocketsOptions, owner: Owner) {
    super(options);
    this.#owner = owner;
  }

  override onOpened(end: WireEnd): void {
    this.#owner.run(() => super.onOpened(end));
  }

  override onReadable(end: WireEnd): void {
    this.#owner.run(() => super.onReadable(end));
  }

  override write(connId: ConnectionId, bytes: Uint8Array, start?: number, stop?: number): void {
    if (this.#owner.isAlive) super.write(connId, bytes, start, stop);
  }

  /** A failed sendfile closes the connection. */
  override writeRange(connId: ConnectionId, fd: number, position: number, length: number): void {
    try {
      super.writeRange(connId, fd, position, length);
    } catch (error) {
      if (!isDiskTrouble(error)) throw error;
      this.close(connId);
    }
  }

  // These options exist only on real sockets.
  override setHalfOpen(): void {}
  override setFrameDeadlineMs(): void {}
  override setSendBufferBytes(): void {}
}
