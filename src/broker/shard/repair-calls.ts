/** How a shard that mends its disk reaches a leader, and says what its write-ahead log did. */
import type { Wal } from '../../log/wal/state/wal.js';
import type { Repairs } from '../../observability/repairs.js';
import type { ReadFromLeader } from '../../partition/shard/mender.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import type { ForwardedFetch } from '../runtime/thread-messages.js';

/** Through the main thread, which has the links to leaders on other nodes. */
export function readElsewhere(main: ThreadLink): ReadFromLeader {
  return (group, offset, bytesMax, done) => {
    const call: ForwardedFetch = { group, offset, bytesMax };
    main.call('fetch-elsewhere', call, [], (error, bytes) => {
      done(error === null ? (bytes as Uint8Array | null) : null);
    });
  };
}

export function noteWal({ mendedFrames, directory }: Wal, repairs: Repairs): void {
  if (mendedFrames === 0) return;
  repairs.note({ what: 'wal', detail: `${mendedFrames} frames of ${directory}` });
}
