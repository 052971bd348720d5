/**
 * Process-wide overrides for the duration of a run: seeded ids, small coordinator limits, and
 * access to the brokers' shards.
 */
import nodeCrypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import type { Prng } from '#src/base/prng.js';
import { DEFAULT_RUNTIME_TUNING, type RuntimeTuning } from '#src/coordinator/limits.js';
import { DEFAULT_GROUP_TUNING } from '#src/groups/limits.js';
import type { Partition } from '#src/partition/partition.js';
import type { PartitionSpec } from '#src/partition/shard/shard-options.js';
import { Shard } from '#src/partition/shard/shard.js';

/** Returns a function that removes the hooks. */
export function installHooks(
  random: Prng,
  tuning: Partial<RuntimeTuning>,
  onOpened: (shard: Shard, partition: Partition) => void,
): () => void {
  const { open } = Shard.prototype;
  const fill = (array: Uint8Array | Uint32Array) => {
    for (let i = 0; i < array.length; i++) array[i] = random.uint32();
    return array;
  };
  const restores = [
    override(nodeCrypto, { randomBytes: (length: number) => fill(Buffer.alloc(length)) }),
    override(crypto, { getRandomValues: fill }),
    override(DEFAULT_RUNTIME_TUNING, tuning),
    override(DEFAULT_GROUP_TUNING, tuning),
    override(Shard.prototype, {
      open(this: Shard, spec: PartitionSpec) {
        const partition = open.call(this, spec);
        onOpened(this, partition);
        return partition;
      },
    }),
  ];
  syncBuiltinESMExports();
  return () => {
    for (const restore of restores) restore();
    syncBuiltinESMExports();
  };
}

function override(target: object, values: object): () => void {
  const original = Object.keys(values).map((key) => [key, Reflect.get(target, key)]);
  Object.assign(target, values);
  return () => Object.assign(target, Object.fromEntries(original));
}
