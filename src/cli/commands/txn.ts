/** `lograft txn list|describe|abort`: transactions, by transactional id or by partition. */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import type { KafkaClient } from '../../client/client.js';
import {
  describeTransaction,
  fenceProducer,
  inspectPartition,
  listTransactions,
  writeAbortMarker,
} from '../../client/transaction-admin.js';
import type { LocateOptions } from '../cluster/locate.js';
import { usage } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import { withClient } from '../with-client.js';

type Place = { readonly topic: string; readonly partition: number; readonly startOffset: number };
type TxnOptions = LocateOptions & Partial<Place>;

export async function listCommand(output: Output, options: TxnOptions): Promise<number> {
  const { topic, partition } = options;
  if (topic !== undefined) {
    return withClient(options, (client) => listOpen(output, client, topic, partition));
  }
  if (partition !== undefined) throw usage(`-p ${partition}: requires --topic`);
  const all = await withClient(options, (client) => listTransactions(client));
  all.sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1));
  const rows = all.map((t) =>
    [t.transactionalId, t.state, t.producerId, t.coordinator].map(String),
  );
  output.result(all, table(['TRANSACTIONAL-ID', 'STATE', 'PRODUCER', 'COORDINATOR'], rows));
  return EXIT.done;
}

export async function describeCommand(
  output: Output,
  id: string,
  options: LocateOptions,
): Promise<number> {
  const found = await withClient(options, (client) => describeTransaction(client, id));
  const { state, producerId, producerEpoch, startTimeMs, partitions } = found;
  const started = startTimeMs === null ? '' : `, started ${new Date(startTimeMs).toISOString()}`;
  const lines = [
    `${printable(id)}: ${state}, producer ${producerId}, producer epoch ${producerEpoch}`,
    `coordinator ${found.coordinator}, timeout ${found.timeoutMs} ms${started}`,
  ];
  const rows = partitions.map(({ topic, partition }) => [topic, String(partition)]);
  if (rows.length > 0) lines.push('', table(['TOPIC', 'PARTITION'], rows));
  output.result(found, lines.join('\n'));
  return EXIT.done;
}

export async function abortCommand(
  output: Output,
  id: string | undefined,
  options: TxnOptions,
): Promise<number> {
  const { topic, partition, startOffset } = options;
  if (id !== undefined && (topic ?? partition ?? startOffset) === undefined) {
    return withClient(options, (client) => abortById(output, client, id));
  }
  if (
    id !== undefined ||
    topic === undefined ||
    partition === undefined ||
    startOffset === undefined
  ) {
    throw usage(
      'expected either a transactional id, or --topic, -p and --start-offset',
      '`lograft txn list --topic TOPIC` shows the open transactions of a topic',
    );
  }
  const place = { topic, partition, startOffset };
  return withClient(options, (client) => abortHanging(output, client, place));
}

async function listOpen(
  output: Output,
  client: KafkaClient,
  topic: string,
  only: number | undefined,
): Promise<number> {
  const partitions = await client.selectPartitions(topic, only);
  const open = (
    await Promise.all(partitions.map((p) => inspectPartition(client, topic, p)))
  ).flat();
  const rows = open.map(({ partition, startOffset, producerId, transactionalId: id }) =>
    [partition, startOffset, producerId, id === null ? 'hanging' : 'open', id ?? '-'].map(String),
  );
  const titles = ['PARTITION', 'START-OFFSET', 'PRODUCER', 'STATE', 'TRANSACTIONAL-ID'];
  output.result(open, table(titles, rows));
  return EXIT.done;
}

async function abortById(output: Output, client: KafkaClient, id: string): Promise<number> {
  const { state, producerId, timeoutMs } = await describeTransaction(client, id);
  const name = printable(id);
  if (state !== 'Ongoing') {
    throw new LograftError('NOT_FOUND', `${name} has no open transaction: its state is ${state}`);
  }
  await output.progress(() => `aborting ${name}`, fenceProducer(client, id, timeoutMs));
  const text = `fenced the producer of ${name} and aborted what it had not committed`;
  output.result({ transactionalId: id, producerId }, text);
  return EXIT.done;
}

async function abortHanging(output: Output, client: KafkaClient, place: Place): Promise<number> {
  const { topic, partition, startOffset } = place;
  const subject = `transaction at offset ${startOffset} of ${topic}-${partition}`;
  await client.selectPartitions(topic, partition);
  const all = await inspectPartition(client, topic, partition);
  const open = all.find((one) => one.startOffset === startOffset);
  if (open === undefined) throw new LograftError('NOT_FOUND', `there is no open ${subject}`);
  // Its coordinator could still commit it in the other partitions.
  if (open.transactionalId !== null) {
    const hint = `abort it by its transactional id, ${printable(open.transactionalId)}`;
    throw new LograftError('INVALID_REQUEST', `the ${subject} is not hanging`, hint);
  }
  await writeAbortMarker(client, open);
  output.result({ ...place, producerId: open.producerId }, `aborted the ${subject}`);
  return EXIT.done;
}
