/** Wires a shard's compaction to the node's settings, its cleaner and the RPC to other nodes. */
import type { BrokerSettings } from '../../config/settings.js';
import { FEATURE_LEVEL_COMPACTION } from '../../control/image/records.js';
import type { Disk } from '../../log/disk/disk.js';
import type { CompactionOptions } from '../../partition/compaction/compaction-options.js';
import { PREFIX_METHOD, PREFIX_TIMEOUT_MS } from '../../partition/compaction/prefix-rpc.js';
import { callPeer, type LeaderRpc } from '../../partition/routing/leader-rpc.js';
import type { Shard } from '../../partition/shard/shard.js';
import type { PeerLinks } from '../../replication/transport/peer-links.js';
import type { Machine } from '../runtime/machine.js';

const PREFIX_CHUNK_BYTES = 1 << 20;

export type ShardCompactionParts = {
  readonly machine: Machine;
  readonly settings: BrokerSettings;
  readonly disk: Disk;
  readonly peers: PeerLinks;
  readonly featureLevel: () => number;
};

export function compactionOptions(parts: ShardCompactionParts): CompactionOptions {
  const { machine, settings, peers } = parts;
  const shards = settings['num.shards'];
  return {
    cleaner: machine.cleaner(parts.disk),
    readPrefix: (source, key, request, done) => {
      const call = { key, request, timeoutMs: PREFIX_TIMEOUT_MS };
      return callPeer(peers.rpcSession(source, key), PREFIX_METHOD, call, done);
    },
    isEnabled: () => parts.featureLevel() >= FEATURE_LEVEL_COMPACTION,
    backoffMs: settings['log.cleaner.backoff.ms'],
    replicaWaitMs: settings['log.cleaner.replica.wait.ms'],
    keyMapBytesMax: Math.floor(settings['log.cleaner.dedupe.buffer.size'] / shards),
    bytesPerSecondMax: settings['log.cleaner.io.max.bytes.per.second'] / shards,
    chunkBytes: machine.prefixChunkBytes ?? PREFIX_CHUNK_BYTES,
  };
}

export function servePrefixes(rpc: LeaderRpc, shard: Shard): void {
  rpc.register(PREFIX_METHOD, {
    serve: (key, request, respond) => {
      const partition = shard.find(key);
      if (partition === undefined) return void respond(null);
      return shard.compaction?.server.serve(partition, request, respond);
    },
  });
}
