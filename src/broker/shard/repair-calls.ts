/** Wiring for corruption repair: reads from a partition's leader, and reports WAL repairs. */
import type { Wal } from '../../log/wal/state/wal.js';
import type { Repairs } from '../../observability/repairs.js';
import type { ReadFromLeader } from '../../partition/shard/mender.js';
import type { GroupKey } from '../../base/group.js';
import type { PartitionAccess } from '../../partition/access.js';

export function readFromLeader(leader: (key: GroupKey) => PartitionAccess): ReadFromLeader {
  return (key, offset, maxBytes, done) => {
    const request = { offset, maxBytes, isFirst: true, currentLeaderEpoch: -1 };
    leader(key).fetch(request, ({ error, data }) => {
      if (error === 'OFFSET_OUT_OF_RANGE') done(new Uint8Array());
      else done(data?.kind === 'bytes' ? data.bytes : null);
    });
  };
}

export function noteWal({ mendedFrames, directory }: Wal, repairs: Repairs): void {
  if (mendedFrames === 0) return;
  repairs.note({ what: 'wal', detail: `${mendedFrames} frames of ${directory}` });
}
