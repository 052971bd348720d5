/** `lograft group seek`: sets the committed offsets of a group that has no members. */
import { LograftError } from '../../base/errors.js';
import type { LocateOptions } from '../cluster/locate.js';
import type { KafkaClient } from '../../client/client.js';
import {
  commitOffsets,
  groupNotEmpty,
  inspectGroup,
  type PartitionOffset,
} from '../../client/group-admin.js';
import { listOffsets, type OffsetBound, resolveOffsets } from '../../client/offsets.js';
import type { StartOffset } from '../../client/offsets.js';
import { EXIT, type Output, table } from '../output.js';
import { printable } from '../../base/printable.js';
import { withClient } from '../with-client.js';

const TIMEOUT_MS = 15_000;

export type SeekOptions = LocateOptions & {
  readonly to: StartOffset;
  readonly partition?: number;
  readonly dryRun?: boolean;
};

export async function seekGroup(
  output: Output,
  group: string,
  namedTopics: readonly string[],
  options: SeekOptions,
): Promise<number> {
  return withClient(options, async (client) => {
    const { described, offsets } = await inspectGroup(client, group);
    if (described.members.length > 0) throw groupNotEmpty(group);
    const topics = new Set(namedTopics.length > 0 ? namedTopics : offsets.map(({ name }) => name));
    if (topics.size === 0) {
      throw new LograftError(
        'NOT_FOUND',
        `group ${printable(group)} has no committed offsets`,
        'name a topic to create them: lograft group seek GROUP TOPIC --to WHERE',
      );
    }
    const targets: PartitionOffset[] = [];
    for (const topic of topics) targets.push(...(await targetsOf(output, client, topic, options)));
    const isDryRun = options.dryRun === true;
    if (isDryRun) output.note('dry run: nothing is committed');
    else await commitOffsets(client, group, targets);
    const partitions = targets.map((target) => {
      const previous = offsets
        .find(({ name }) => name === target.topic)
        ?.partitions.find(({ partitionIndex }) => partitionIndex === target.partition);
      return { ...target, previousOffset: previous?.committedOffset ?? -1 };
    });
    const rows = partitions.map(({ topic, partition, previousOffset, offset }) =>
      [topic, partition, previousOffset < 0 ? '-' : previousOffset, offset].map(String),
    );
    output.result(
      { group, isDryRun, partitions },
      table(['TOPIC', 'PARTITION', 'FROM', 'TO'], rows),
    );
    return EXIT.done;
  });
}

/** Clamps to the log: an offset outside it would make consumers apply their reset policy. */
async function targetsOf(
  output: Output,
  client: KafkaClient,
  topic: string,
  { to, partition: only }: SeekOptions,
): Promise<PartitionOffset[]> {
  const partitions = await client.selectPartitions(topic, only);
  const list = (at: OffsetBound | number) =>
    listOffsets(client, topic, partitions, at, performance.now() + TIMEOUT_MS);
  const wanted = await resolveOffsets(partitions, to, list);
  const [starts, ends] = await Promise.all([list('earliest'), list('latest')]);
  return [...wanted].map(([partition, asked]) => {
    const offset = Math.min(
      Math.max(asked, starts.get(partition) as number),
      ends.get(partition) as number,
    );
    if (offset !== asked) {
      output.warn(`${topic}-${partition} has no offset ${asked}; using ${offset}`);
    }
    return { topic, partition, offset };
  });
}
