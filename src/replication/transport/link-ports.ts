/**
 * What the links of a thread are given and what they tell its owner: addresses, bounds, paces and
 * the handler of everything that arrives. Types and defaults only.
 */
import type { GroupKey } from '../../base/group.js';
import { PEER_FRAME_BYTES_MAX } from '../../base/limits.js';
import type { Prng } from '../../base/prng.js';
import type { NodeId } from '../../base/units.js';
import type { Sockets } from '../../native/sockets.js';
import type { StallBeacon } from '../../native/stall-beacon.js';
import type { RaftMessage } from '../../raft/messages.js';
import type { HostResolver } from './host-resolver.js';
import { DEFAULT_PULSE_KNOBS, type PulseKnobs } from './link-pulse.js';
import type { Beat, PeerHello, RefusalReason } from './peer-frame.js';
import type { RpcSessionOptions } from './rpc-session.js';

/** Another node: where it listens for peers, and how many shards it has. */
export type PeerAddress = {
  readonly nodeId: NodeId;
  /** An IP address or a host name. */
  readonly host: string;
  readonly port: number;
  readonly shards: number;
};

export type PeerKnobs = {
  /** Bytes that may wait on a link before batches are refused; at most half the layer's bound. */
  readonly outboundBytesMax: number;
  readonly frameBytesMax: number;
  /** Pauses between dials grow from one tick to this many. */
  readonly redialTicksMax: number;
  /** When an idle link beats, and when one that is silent is suspected and closed. */
  readonly pulse: PulseKnobs;
  /** A dialed link that is not welcomed within this is closed, and dialed again. */
  readonly greetTicksMax: number;
};

/** With 50 ms ticks: dials again within 0.5 s, and gives a dial up after 1 s. */
export const DEFAULT_PEER_KNOBS: PeerKnobs = {
  outboundBytesMax: 4 * 1024 * 1024,
  frameBytesMax: PEER_FRAME_BYTES_MAX,
  redialTicksMax: 10,
  pulse: DEFAULT_PULSE_KNOBS,
  greetTicksMax: 20,
};

export type PeerLinksHandler = {
  /** `bytes` are good for the call only; the payload of an append begins at `start`. */
  onMessage(group: GroupKey, message: RaftMessage, bytes: Uint8Array, start: number): void;
  onControl?(from: NodeId, message: unknown): void;
  onLinkUp(nodeId: NodeId, peer: PeerHello): void;
  /** The link closed; for so many ticks of this thread nothing had come over it. */
  onLinkDown(nodeId: NodeId, reason: string, silentTicks: number): void;
  /**
   * Nothing came over a link for so many ticks of this thread, though it stands: its node may be
   * gone. Told once until something is heard again.
   */
  onLinkSilent(nodeId: NodeId, ticks: number): void;
  /** A thread of the peer is blocked, within its grace period. Repeats while that lasts. */
  onPeerStalled?(nodeId: NodeId, shard: number): void;
  /** What the next beat to a shard of another node says of quiet groups; without it: nothing. */
  beatFor?(nodeId: NodeId, shard: number): Beat;
  onBeat?(nodeId: NodeId, shard: number, beat: Beat): void;
  /** A link that refused bytes takes them again. */
  onLinkReady(nodeId: NodeId): void;
  /** The other node will not have this link (another cluster, another node at that address …). */
  onRefused?(nodeId: NodeId, reason: RefusalReason): void;
};

export type PeerLinksOptions = {
  readonly self: PeerHello;
  readonly sockets: Sockets;
  /** Closed with the links. Without one, stall notices are neither sent nor received. */
  readonly beacon?: StallBeacon | undefined;
  readonly rpc?: Pick<RpcSessionOptions, 'clock' | 'serve'>;
  readonly resolver: HostResolver;
  readonly random: Prng;
  readonly knobs: PeerKnobs;
  readonly handler: PeerLinksHandler;
  /** A message waits for the end of a turn, and nobody may have begun one. */
  readonly wantTurn: () => void;
};
