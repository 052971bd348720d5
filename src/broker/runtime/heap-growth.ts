/**
 * Bounds the garbage in the heaps of a node with many replicas. By default, V8 lets a heap grow to
 * four times its live size between full collections. That suits a small heap, but idle replicas
 * make the live size large without making any garbage. The setting is process-wide.
 */
import { setFlagsFromString } from 'node:v8';

/** Below this, the smaller headroom would make full collections frequent under load. */
const REPLICAS_MIN = 2_000;
const GROWTH_PERCENT = 25;

let isLimited = false;

/** Call periodically with the approximate number of replicas on the node. */
export function maybeLimitHeapGrowth(replicas: number): void {
  if (isLimited || replicas < REPLICAS_MIN) return;
  isLimited = true;
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
}
