/**
 * Low disk on all nodes: a file leaves half of `log.free.bytes.min` free, and also takes what the
 * nodes free meanwhile. The proof is each node's own status, with its free space above zero.
 */
import { spawnSync } from 'node:child_process';
import { rmSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fetchNodeStatus } from '#src/cli/cluster/node-status.js';
import type { TestCluster } from '../../support/cluster.js';
import { parseAddress } from '../../support/kafka-client.js';
import { sleep, waitFor } from '../../support/wait-for.js';
import type { FaultKind } from './fault.js';
import { disksOf, missingDisks, prepareDisks } from './node-disks.js';

const FREE_BYTES_MIN = 64 << 20;
const HOLD_MS = { least: 2_000, most: 5_000 } as const;
const TOP_UP_MS = 50;
const NOTICE_MS_MAX = 30_000;
/** Each shard checks the disk on its own timer. */
const SHARDS_NOTICE_MS = 2_000;
const BALLOON = 'balloon';

const proofs = new WeakMap<TestCluster, number>();

export const lowdisk: FaultKind = {
  kind: 'lowdisk',
  availability: missingDisks,
  prepareCluster: prepareDisks,
  settings: [`log.free.bytes.min=${FREE_BYTES_MIN}`],
  checksHealth: true,
  plan: (random, nodes) => ({
    kind: 'lowdisk',
    nodes,
    holdMs: random.int(HOLD_MS.least, HOLD_MS.most),
    isMajorityLost: true,
  }),
  async apply(cluster, _fault, onHit, during) {
    const folders = [...disksOf(cluster).values()].map(({ path }) => path);
    const inflateAll = (): void => folders.forEach(inflate);
    const timer = setInterval(inflateAll, TOP_UP_MS);
    try {
      inflateAll();
      onHit();
      const patience = { timeoutMs: NOTICE_MS_MAX, everyMs: 200 };
      await waitFor('all nodes to report low disk', () => areAllLow(cluster), patience);
      await sleep(SHARDS_NOTICE_MS);
      await during.expectDrain();
      if (folders.every((folder) => freeBytes(folder) > 0) && (await areAllLow(cluster))) {
        proofs.set(cluster, (proofs.get(cluster) ?? 0) + folders.length);
      }
    } finally {
      clearInterval(timer);
      for (const folder of folders) rmSync(join(folder, BALLOON), { force: true });
    }
  },
  proof: 'nodes that reported low disk and had space left',
  proofs: (cluster) => proofs.get(cluster) ?? 0,
};

function inflate(folder: string): void {
  const excessBytes = freeBytes(folder) - FREE_BYTES_MIN / 2;
  if (excessBytes < 1 << 20) return;
  const path = join(folder, BALLOON);
  const size = (statSync(path, { throwIfNoEntry: false })?.size ?? 0) + excessBytes;
  const { status, stderr } = spawnSync('fallocate', ['--length', String(size), path]);
  if (status !== 0) throw new Error(`fallocate: ${stderr.toString()}`);
}

function freeBytes(folder: string): number {
  const { bavail, bsize } = statfsSync(folder);
  return bavail * bsize;
}

async function areAllLow({ bootstrap }: TestCluster): Promise<boolean> {
  const statuses = bootstrap.map((each) => fetchNodeStatus(parseAddress(each), NOTICE_MS_MAX));
  return (await Promise.all(statuses)).every(({ isDiskLow }) => isDiskLow);
}
