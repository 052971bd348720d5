/**
 * Checks what a follower would serve to a consumer in its rack. It takes no turn and draws no
 * random number, so it does not change the course of a seed.
 */
import { readRanges } from './node-parts.js';
import type { SimGroup, SimNode } from './sim-node.js';
import { Violation, type World } from './world.js';

const BYTES_MAX = 4_096;

export function checkFollowerReads(node: SimNode, group: SimGroup, world: World): void {
  const { index, history, checker } = group;
  const { nodeId, disk } = node;
  const partition = node.partition(index);
  if (partition === null || !node.isUp || node.isPaused || node.isLeading(index)) return;
  // Finding corruption would start a repair.
  if (node.watches[index]?.mayBeRotten === true || disk.failRead) return;
  const rack = { isLocal: true, nodeIds: [nodeId] };
  // Around the follower's high watermark, and where a consumer of the leader may be.
  const own = partition.replica.highWatermark;
  for (const offset of new Set([own - 1, own, checker.committedEnd.offset])) {
    const request = { offset, maxBytes: BYTES_MAX, isFirst: true, currentLeaderEpoch: -1, rack };
    const { error, highWatermark, data } = partition.fetchNow(request);
    world.branch(`follower-fetch-${error ?? 'answered'}`);
    if (error === 'OFFSET_OUT_OF_RANGE') history.onOutOfRange(nodeId, offset);
    if (error !== null) continue;
    const bytes = data?.kind === 'range' ? readRanges(disk, [data.range], world) : null;
    node.tell(() => {
      if (highWatermark > checker.committedEnd.offset) {
        throw new Violation('K8', `${checker.name}: follower ${nodeId} exposes ${highWatermark}`);
      }
      if (bytes === null) return;
      history.onRead(nodeId, checker.batchOf(offset)?.baseOffset ?? offset, bytes, false);
      world.branch('follower-records-read');
    });
  }
}
