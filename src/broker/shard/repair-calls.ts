/** Wiring for corruption repair: reads from a partition's leader, and reports WAL repairs. */
import type { Wal } from '../../log/wal/state/wal.js';
import type { Repairs } from '../../observability/repairs.js';
import type { ReadFromLeader } from '../../partition/shard/batch-repairer.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { PartitionAccess } from '../../partition/access.js';

export function readFromLeader(leader: (key: PartitionKey) => PartitionAccess): ReadFromLeader {
  return (key, offset, maxBytes, done) => {
    const request = { offset, maxBytes, isFirst: true, currentLeaderEpoch: -1 };
    leader(key).fetch(request, ({ error, data }) => {
      if (error === 'OFFSET_OUT_OF_RANGE') done(new Uint8Array());
      else done(data?.kind === 'bytes' ? data.bytes : null);
    });
  };
}

export function reportWalRepairs({ repairedFrames, directory }: Wal, repairs: Repairs): void {
  if (repairedFrames === 0) return;
  repairs.record({ what: 'wal', detail: `${repairedFrames} frames of ${directory}` });
}
