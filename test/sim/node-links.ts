/**
 * The links of a simulated node, with the production pulse in each: it beats, doubts and gives up
 * as over sockets, and its beats carry the shard's digests through the production codec. The wire
 * itself is the network's.
 */
import {
  DEFAULT_FAILURE_DETECTOR_TUNING,
  FailureDetector,
} from '#src/replication/transport/failure-detector.js';
import {
  type LinkHeartbeat,
  decodeHeartbeat,
  encodeHeartbeat,
} from '#src/replication/transport/peer-frame.js';
import type { PeerLiveness } from '#src/replication/replica.js';
import { Violation, type World } from './world.js';

/** Of the simulated nodes each has one shard. */
const SHARD = 0;
/** The length in front of a frame. */
const LENGTH_BYTES = 4;

/** What the links tell: a shard. */
export type LinkUser = {
  readonly quiescentCount: number;
  linkUp(nodeId: number): void;
  linkDown(nodeId: number, silentTicks: number): void;
  linkSilent(nodeId: number, ticks: number): void;
  heartbeatFor(nodeId: number, shard: number): LinkHeartbeat;
  onHeartbeat(nodeId: number, shard: number, beat: LinkHeartbeat): void;
};

export type NodeLinksOptions = {
  readonly world: World;
  readonly user: () => LinkUser | null;
  readonly sendBeat: (to: number, frame: Buffer) => void;
  /** This side gives a connection up. */
  readonly close: (to: number) => void;
};

export class NodeLinks implements PeerLiveness {
  readonly #o: NodeLinksOptions;
  readonly #pulses = new Map<number, FailureDetector>();

  constructor(options: NodeLinksOptions) {
    this.#o = options;
  }

  isLive(nodeId: number): boolean {
    return this.#pulses.get(nodeId)?.isSuspected === false;
  }

  shardAt(): number {
    return SHARD;
  }

  on(nodeId: number, isUp: boolean): void {
    // A newer connection: the older one is gone, though nobody has said so.
    const silentTicks = this.#pulses.get(nodeId)?.silentTicks ?? -1;
    const wasUp = this.#pulses.delete(nodeId);
    if (wasUp) this.#waking('woke-by-link', (user) => user.linkDown(nodeId, silentTicks));
    if (!isUp) return;
    this.#pulses.set(nodeId, new FailureDetector(DEFAULT_FAILURE_DETECTOR_TUNING));
    this.#waking('woke-by-return', (user) => user.linkUp(nodeId));
  }

  said(nodeId: number): void {
    this.#pulses.get(nodeId)?.onSent();
  }

  heard(nodeId: number): void {
    this.#pulses.get(nodeId)?.onReceived();
  }

  onHeartbeat(nodeId: number, frame: Buffer): void {
    const beat = decodeHeartbeat(frame, LENGTH_BYTES, frame.length - LENGTH_BYTES);
    if (beat === null) throw new Violation('wire', 'cannot decode a beat');
    this.heard(nodeId);
    if (!this.#pulses.has(nodeId)) return;
    this.#waking('woke-by-digest', (user) => user.onHeartbeat(nodeId, SHARD, beat));
  }

  tick(): void {
    for (const [nodeId, pulse] of [...this.#pulses]) this.#tick(nodeId, pulse);
  }

  #tick(nodeId: number, pulse: FailureDetector): void {
    const { world, sendBeat, close } = this.#o;
    const user = this.#o.user();
    if (user === null) return;
    switch (pulse.tick()) {
      case 'beat':
        sendBeat(nodeId, encodeHeartbeat(user.heartbeatFor(nodeId, SHARD)));
        return pulse.onHeartbeatSent();
      case 'suspect':
        world.branch('suspected');
        return this.#waking('woke-by-silence', () => user.linkSilent(nodeId, pulse.silentTicks));
      case 'close':
        world.branch('given-up');
        close(nodeId);
        return this.on(nodeId, false);
      case 'none':
    }
  }
  #waking(branch: string, tell: (user: LinkUser) => void): void {
    const user = this.#o.user();
    if (user === null) return;
    const before = user.quiescentCount;
    tell(user);
    if (user.quiescentCount < before) this.#o.world.branch(branch);
  }
}
