/**
 * `lograft topic move`: reassigns replicas or changes the replication factor online. The
 * reassignment continues if the command is interrupted.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import type { LocateOptions } from '../cluster/locate.js';
import type { KafkaClient } from '../../client/client.js';
import {
  type PartitionReassignment,
  listPartitionReassignments,
  alterPartitionReassignments,
} from '../../client/reassignments.js';
import { nodeIds, usage } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { withClient } from '../with-client.js';

const POLL_MS = 200;

export type MoveOptions = LocateOptions & {
  readonly to?: string;
  readonly partition?: number;
  readonly cancel?: boolean;
  /** `--no-wait` makes it false. */
  readonly wait?: boolean;
};

export async function moveCommand(
  output: Output,
  name: string,
  options: MoveOptions,
): Promise<number> {
  const replicas = targetOf(options);
  return withClient(options, async (client) => {
    const { partitions } = await client.topic(name);
    const { partition: only } = options;
    if (only !== undefined && only >= partitions.length) {
      throw new LograftError('NOT_FOUND', `topic ${name} has no partition ${only}`);
    }
    const wanted = partitions.filter(({ partition }) => only === undefined || partition === only);
    const moves = wanted.map(({ partition }, i): PartitionReassignment => {
      return { topic: name, partition, replicas: replicas === null ? null : rotated(replicas, i) };
    });
    await alterPartitionReassignments(client, moves);
    const isOne = moves.length === 1;
    const what = isOne ? `${name}-${moves[0]?.partition}` : `${moves.length} partitions of ${name}`;
    if (options.wait === false) {
      output.result({ topic: name, moving: moves.length }, `${what}: reassignment submitted`);
      return EXIT.done;
    }
    await awaitMoves(output, client, new Set(moves.map((m) => `${m.topic}-${m.partition}`)));
    const where = replicas === null ? 'reassignment cancelled' : `moved to ${replicas.join(', ')}`;
    output.result({ topic: name, moved: moves.length, replicas }, `${what}: ${where}`);
    return EXIT.done;
  });
}

/** Waits until none of these partitions is being reassigned. */
export async function awaitMoves(
  output: Output,
  client: KafkaClient,
  keys: ReadonlySet<string>,
): Promise<void> {
  let left = keys.size;
  const work = (async () => {
    for (;;) {
      const moving = await listPartitionReassignments(client);
      left = moving.filter((key) => keys.has(key)).length;
      if (left === 0) return;
      await sleep(POLL_MS);
    }
  })();
  await output.progress(() => `${keys.size - left} of ${keys.size} partitions have moved`, work);
}

function targetOf({ to, cancel = false }: MoveOptions): readonly NodeId[] | null {
  if (cancel !== (to === undefined)) {
    throw usage('topic move: specify either --to 1,2,3, or --cancel');
  }
  return to === undefined ? null : nodeIds('--to', to);
}

/** Rotating the list spreads the preferred leaders, which are the first replicas. */
function rotated(replicas: readonly NodeId[], by: number): readonly NodeId[] {
  const at = by % replicas.length;
  return [...replicas.slice(at), ...replicas.slice(0, at)];
}
