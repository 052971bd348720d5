/**
 * How a simulated replica asks its leader for committed batches: the request and the answer take
 * their time, and either may be lost. What the leader reads is what lies on its disk, rotten or
 * not.
 */
import { formatPartitionKey } from '#src/base/partition-key.js';
import type { Prng } from '#src/base/prng.js';
import type { ReadFromLeader } from '#src/partition/shard/batch-repairer.js';
import { readRanges } from './node-parts.js';
import type { SimNode } from './sim-node.js';
import type { World } from './world.js';

const DELAY_MS_MAX = 30;
const LOSS = 0.1;

export function leaderReads(
  node: SimNode,
  nodes: () => readonly SimNode[],
  world: World,
  random: Prng,
): ReadFromLeader {
  return (group, offset, bytesMax, done) => {
    const { life } = node;
    const find = (one: SimNode) =>
      one.watches.find((watch) => formatPartitionKey(watch.group.key) === formatPartitionKey(group))
        ?.partition;
    const leaderId = find(node)?.replica.leaderId;
    const leader = nodes().find(({ nodeId }) => nodeId === leaderId);
    const isLost = random.chance(LOSS);
    const answer = (bytes: Uint8Array | null): void => {
      world.after(random.int(1, DELAY_MS_MAX), () => {
        if (life === node.life) node.turn(() => done(isLost ? null : bytes));
      });
    };
    world.after(random.int(1, DELAY_MS_MAX), () => {
      if (leader === undefined || leader.isPaused) return answer(null);
      leader.request<Uint8Array>((finish) => {
        const request = { offset, maxBytes: bytesMax, isFirst: true, currentLeaderEpoch: -1 };
        const { error, data } = find(leader)?.fetchNow(request) ?? { error: null, data: null };
        if (error === 'OFFSET_OUT_OF_RANGE') return finish(new Uint8Array());
        const ranges = data?.kind === 'range' ? [data.range] : [];
        finish(ranges.length === 0 ? null : readRanges(leader.disk, ranges, world));
      }, answer);
    });
  };
}
