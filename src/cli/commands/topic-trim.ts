/**
 * `lograft topic trim`: deletes the records before an offset or a time. Sends DeleteRecords to each
 * partition leader, retrying across failovers.
 */
import { ERROR } from '../../protocol/kafka/errors.js';
import { deleteRecordsApi } from '../../protocol/kafka/messages/delete-records.js';
import type { LocateOptions } from '../cluster/locate.js';
import { type KafkaClient, retrying } from '../../client/client.js';
import { throwIfError } from '../../client/errors.js';
import { listOffsets, resolveOffsets } from '../../client/offsets.js';
import type { StartOffset } from '../../client/offsets.js';
import { usage } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import { withClient } from '../with-client.js';

export type TrimOptions = LocateOptions & {
  readonly before: StartOffset;
  readonly partition?: number;
};

const REQUEST_MS = 15_000;
const DEADLINE_MS = 30_000;
/** In DeleteRecords, -1 means the high watermark. */
const ALL = -1;

export async function trimCommand(
  output: Output,
  name: string,
  { before, partition, ...where }: TrimOptions,
): Promise<number> {
  if (before.kind === 'earliest') {
    throw usage(
      'topic trim: there are no records before the beginning',
      'use --before end to delete all records',
    );
  }
  return withClient(where, async (client) => {
    const chosen = await client.selectPartitions(name, partition);
    const deadline = performance.now() + DEADLINE_MS;
    const offsets =
      before.kind === 'latest'
        ? new Map<number, number>()
        : await resolveOffsets(chosen, before, (at) =>
            listOffsets(client, name, chosen, at, deadline),
          );
    const trimmed = await Promise.all(
      chosen.map(async (number) => {
        const offset = offsets.get(number) ?? ALL;
        return {
          partition: number,
          logStartOffset: await trimOne(client, name, number, offset, deadline),
        };
      }),
    );
    const rows = trimmed.map((row) => [String(row.partition), String(row.logStartOffset)]);
    output.result({ topic: name, partitions: trimmed }, table(['PARTITION', 'BEGINS AT'], rows));
    return EXIT.done;
  });
}

/** Returns the new log start offset. */
function trimOne(
  client: KafkaClient,
  name: string,
  partition: number,
  offset: number,
  deadline: number,
): Promise<number> {
  return retrying(deadline, async (number) => {
    if (number > 0) await client.refresh([name]);
    const request = {
      topics: [{ name, partitions: [{ partitionIndex: partition, offset }] }],
      timeoutMs: REQUEST_MS,
    };
    const body = await client.toLeader(name, partition, (connection) =>
      connection.request(deleteRecordsApi, request, 2 * REQUEST_MS),
    );
    const response = body.topics[0]?.partitions[0];
    const code = response?.errorCode ?? ERROR.UNKNOWN_SERVER_ERROR;
    const reason =
      code === ERROR.POLICY_VIOLATION ? 'cleanup.policy does not include delete' : null;
    throwIfError(code, `${name}-${partition}`, reason);
    return response?.lowWatermark ?? -1;
  });
}
