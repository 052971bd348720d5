/** A cleaner that runs on the calling thread, with the real codecs. */
import type { TimerClock } from '../../base/clock.js';
import type { Cleaner } from '../../log/compaction/clean-job.js';
import { InlineCleaner } from '../../log/compaction/inline-cleaner.js';
import type { Disk } from '../../log/disk/disk.js';
import type { BlockingCodecs } from '../../records/batch-codecs.js';

export function threadCleaner(disk: Disk, clock: TimerClock): Cleaner {
  return new InlineCleaner({ disk, clock, loadCodecs });
}

/** The codecs load native addons, so they are imported on first use. */
async function loadCodecs(): Promise<BlockingCodecs> {
  return await (await import('../../pool/compressors.js')).loadBlockingCodecs();
}
