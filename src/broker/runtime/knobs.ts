/** Derives the tuning of replication, peer links and groups from the broker settings. */
import type { GroupSettings } from '../../groups/group-types.js';
import { DEFAULT_RAFT_KNOBS } from '../../raft/raft-config.js';
import { DEFAULT_PEER_KNOBS, type PeerKnobs } from '../../replication/transport/link-ports.js';
import type { ReplicationKnobs } from '../../replication/replica.js';
import type { BrokerSettings } from '../../config/settings.js';

/** The tick interval of shards and the main thread. */
export const TICK_MS = 50;

export function replicationKnobs(settings: BrokerSettings): ReplicationKnobs {
  const heartbeatTicks = ticks(settings['raft.heartbeat.interval.ms']);
  const electionTicksMin = Math.max(
    ticks(settings['raft.election.timeout.ms']),
    heartbeatTicks + 1,
  );
  return {
    raft: {
      ...DEFAULT_RAFT_KNOBS,
      isEager: true,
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
export function metadataKnobs(settings: BrokerSettings): ReplicationKnobs {
  const knobs = replicationKnobs(settings);
  return { ...knobs, raft: { ...knobs.raft, isCommitAnnounced: true } };
}

/** A longer election timeout lengthens the link timeouts by the same amount. */
export function peerKnobs(settings: BrokerSettings): PeerKnobs {
  const { electionTicksMin, stallTicksMax } = replicationKnobs(settings).raft;
  const extraTicks = Math.max(0, electionTicksMin - DEFAULT_RAFT_KNOBS.electionTicksMin);
  const { pulse, greetTicksMax } = DEFAULT_PEER_KNOBS;
  return {
    ...DEFAULT_PEER_KNOBS,
    greetTicksMax: greetTicksMax + extraTicks,
    pulse: {
      ...pulse,
      suspectTicks: pulse.suspectTicks + extraTicks,
      closeTicks: pulse.closeTicks + extraTicks,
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
