/** Derives the tuning of replication, peer links and groups from the broker settings. */
import type { GroupSettings } from '../../groups/group-types.js';
import { DEFAULT_RAFT_TUNING } from '../../raft/raft-config.js';
import { DEFAULT_PEER_TUNING, type PeerTuning } from '../../replication/transport/link-ports.js';
import type { ReplicationTuning } from '../../replication/replica.js';
import { type BrokerSettings, RACK_AWARE_SELECTOR } from '../../config/settings.js';

/** The tick interval of shards and the main thread. */
export const TICK_MS = 50;

export function replicationTuning(settings: BrokerSettings): ReplicationTuning {
  const heartbeatTicks = ticks(settings['raft.heartbeat.interval.ms']);
  const electionTicksMin = Math.max(
    ticks(settings['raft.election.timeout.ms']),
    heartbeatTicks + 1,
  );
  return {
    raft: {
      ...DEFAULT_RAFT_TUNING,
      isEager: true,
      // Otherwise the consumers of a follower would wait for the next heartbeat.
      isCommitAnnounced: settings['replica.selector.class'] === RACK_AWARE_SELECTOR,
      heartbeatTicks,
      electionTicksMin,
      electionTicksMax: electionTicksMin * 2,
      stallTicksMax: Math.max(ticks(settings['raft.stall.timeout.ms']), electionTicksMin),
    },
    tickMs: TICK_MS,
    replicaLagMsMax: settings['replica.lag.time.max.ms'],
  };
}

/** Metadata commits are announced at once, because admin requests wait for every broker. */
export function metadataTuning(settings: BrokerSettings): ReplicationTuning {
  const tuning = replicationTuning(settings);
  return { ...tuning, raft: { ...tuning.raft, isCommitAnnounced: true } };
}

/** A longer election timeout lengthens the link timeouts by the same amount. */
export function peerTuning(settings: BrokerSettings): PeerTuning {
  const { electionTicksMin, stallTicksMax } = replicationTuning(settings).raft;
  const extraTicks = Math.max(0, electionTicksMin - DEFAULT_RAFT_TUNING.electionTicksMin);
  const { failureDetector: detector, handshakeTicksMax } = DEFAULT_PEER_TUNING;
  return {
    ...DEFAULT_PEER_TUNING,
    handshakeTicksMax: handshakeTicksMax + extraTicks,
    failureDetector: {
      ...detector,
      suspectTicks: detector.suspectTicks + extraTicks,
      closeTicks: detector.closeTicks + extraTicks,
      stallTicksMax,
    },
  };
}

function ticks(ms: number): number {
  return Math.max(1, Math.round(ms / TICK_MS));
}

export function groupSettings(settings: BrokerSettings): GroupSettings {
  return {
    groupMinSessionTimeoutMs: settings['group.min.session.timeout.ms'],
    groupMaxSessionTimeoutMs: settings['group.max.session.timeout.ms'],
    groupInitialRebalanceDelayMs: settings['group.initial.rebalance.delay.ms'],
    groupMaxSize: settings['group.max.size'],
    offsetMetadataMaxBytes: settings['offset.metadata.max.bytes'],
    offsetsRetentionMs: settings['offsets.retention.minutes'] * 60_000,
  };
}
