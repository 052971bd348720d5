/** The options, defaults and event handler of a thread's peer links. */
import type { PartitionKey } from '../../base/partition-key.js';
import { PEER_FRAME_BYTES_MAX } from '../../base/limits.js';
import type { Prng } from '../../base/prng.js';
import type { NodeId } from '../../base/units.js';
import type { Sockets } from '../../native/sockets.js';
import type { StallBeacon } from '../../native/stall-beacon.js';
import type { Logger } from '../../observability/logger.js';
import type { RaftMessage } from '../../raft/messages.js';
import type { PeerSecurity } from './auth/peer-security.js';
import type { HostResolver } from './host-resolver.js';
import { DEFAULT_FAILURE_DETECTOR_TUNING, type FailureDetectorTuning } from './failure-detector.js';
import type { LinkHeartbeat, PeerHello, RefusalReason } from './peer-frame.js';
import type { RpcSessionOptions } from './rpc-session.js';

export type PeerEndpoint = {
  /** An IP address or a host name. */
  readonly host: string;
  readonly port: number;
};

/** The peer listener and shard count of another node. */
export type PeerAddress = PeerEndpoint & { readonly nodeId: NodeId; readonly shards: number };

export type PeerTuning = {
  /** Queued bytes above which a link refuses batches. At most half the socket layer's limit. */
  readonly outboundBytesMax: number;
  readonly frameBytesMax: number;
  /** The redial backoff grows from one tick to this many. */
  readonly redialTicksMax: number;
  /** The failure detector's intervals. */
  readonly failureDetector: FailureDetectorTuning;
  /** The handshake timeout, after which the link is closed and redialed. */
  readonly handshakeTicksMax: number;
};

/** With 50 ms ticks, a link is redialed within 0.5 s and a handshake times out after 1 s. */
export const DEFAULT_PEER_TUNING: PeerTuning = {
  outboundBytesMax: 4 * 1024 * 1024,
  frameBytesMax: PEER_FRAME_BYTES_MAX,
  redialTicksMax: 10,
  failureDetector: DEFAULT_FAILURE_DETECTOR_TUNING,
  handshakeTicksMax: 20,
};

export type PeerLinksHandler = {
  /** `bytes` is valid only during the call. The payload of an append begins at `start`. */
  onMessage(group: PartitionKey, message: RaftMessage, bytes: Uint8Array, start: number): void;
  onControl?(from: NodeId, message: unknown): void;
  onLinkUp(nodeId: NodeId, peer: PeerHello): void;
  /** The link closed after receiving nothing for `silentTicks`. */
  onLinkDown(nodeId: NodeId, reason: string, silentTicks: number): void;
  /** The link is open but has received nothing for `ticks`. Called once per silence. */
  onLinkSilent(nodeId: NodeId, ticks: number): void;
  /** A thread of the peer is blocked, within its grace period. Repeats while that lasts. */
  onPeerStalled?(nodeId: NodeId, shard: number): void;
  /** The quiescence digest for the next heartbeat. Empty by default. */
  heartbeatFor?(nodeId: NodeId, shard: number): LinkHeartbeat;
  onHeartbeat?(nodeId: NodeId, shard: number, heartbeat: LinkHeartbeat): void;
  /** A link that refused a message is writable again. */
  onLinkReady(nodeId: NodeId): void;
  /** The link was refused, for example because the peer belongs to another cluster. */
  onRefused?(nodeId: NodeId, reason: RefusalReason): void;
};

export type PeerLinksOptions = {
  readonly self: PeerHello;
  readonly sockets: Sockets;
  readonly security: PeerSecurity;
  /** Closed with the links. Without one, stall notices are neither sent nor received. */
  readonly beacon?: StallBeacon | undefined;
  readonly rpc?: Pick<RpcSessionOptions, 'clock' | 'serve'>;
  readonly resolver: HostResolver;
  /** For tunnels to and through a node that joined later, and so is not among the peers. */
  readonly registeredEndpoint?: (nodeId: NodeId) => PeerEndpoint | undefined;
  readonly logger: Logger;
  readonly random: Prng;
  readonly tuning: PeerTuning;
  readonly handler: PeerLinksHandler;
  /** Schedules a flush for a message that was queued outside a socket iteration. */
  readonly wantTurn: () => void;
};
