/** Reads a replica's whole log at one instant, which a consumer cannot do, and checks it. */
import type { Partition } from '#src/partition/partition.js';
import type { BrokerNode } from './broker-node.js';
import type { CommittedLog, Entry } from './committed-log.js';
import type { ClientContext } from './kafka-client.js';
import { ReadCheck } from './read-check.js';

/** Returns the committed entries that the replica holds. */
export function auditReplica(context: ClientContext, node: BrokerNode, of: Partition): Entry[] {
  const model = context.logs[of.group.partition] as CommittedLog;
  const check = new ReadCheck(context, model, `node ${node.nodeId}`);
  const from = of.log.logStartOffset;
  if (from > model.deletedBelow) throw check.violation('K1', `starts at ${from}`);
  const batches = check.parse(readCommitted(node, of));
  const removed = check.checkGaps(batches, from, of.replica.highWatermark);
  const lastRemoved = removed.at(-1)?.record.offset ?? -1;
  if (lastRemoved >= model.compactionPoint) {
    throw check.violation('C4', `lacks ${lastRemoved}, above the compaction point`);
  }
  const held = batches.flatMap(({ entries }) => entries).filter((e) => e.record.offset >= from);
  const removedOffsets = new Set(removed.map(({ record }) => record.offset));
  for (const { batch, record } of held) {
    if (batch.markerOffset !== null && removedOffsets.has(batch.markerOffset)) {
      throw check.violation('T2', `has ${record.offset} without its marker`);
    }
  }
  const newestHeld = newestByKey(held);
  for (const [key, { record }] of newestByKey(removed)) {
    const offset = newestHeld.get(key)?.record.offset ?? Number.POSITIVE_INFINITY;
    if (offset > record.offset) continue;
    const message = `has ${offset} as a key's newest record, and lacks ${record.offset}`;
    throw check.violation(record.value === null ? 'C2' : 'C1', message);
  }
  if (of.log.logEnd.offset === of.replica.highWatermark) checkProducers(model, of, check);
  return held;
}

/** Whether cleaning must remove the entry in the end. */
export function isObsolete(model: CommittedLog, entry: Entry): boolean {
  const { batch, record } = entry;
  if (batch.state !== 'commit') return batch.state === 'abort';
  return record.value === null || model.isSuperseded(entry);
}

/** A producer's state must outlive the compaction of its batches. */
function checkProducers(model: CommittedLog, { producers, replica }: Partition, check: ReadCheck) {
  const entries = model.entries.slice(model.deletedBelow);
  const newest = new Map(entries.map(({ batch }) => [batch.header.producerId, batch]));
  for (const [producerId, { header, state }] of newest) {
    // A prefix omits state that later batches replace. The replica cannot lead without those.
    if (header.baseOffset >= replica.highWatermark) continue;
    const known = producers.get(producerId);
    const isMarker = state === 'marker';
    const offset = isMarker ? known?.lastMarker?.offset : known?.batches.at(-1)?.baseOffset;
    if (offset === header.baseOffset && known?.producerEpoch === header.producerEpoch) continue;
    throw check.violation('P2', `has forgotten the producer of ${header.baseOffset}`);
  }
}

function newestByKey(entries: readonly Entry[]): Map<string, Entry> {
  const visible = entries.filter(({ batch }) => batch.state === 'commit');
  return new Map(visible.map((entry) => [entry.key, entry]));
}

function readCommitted({ disk }: BrokerNode, { log, replica }: Partition): Buffer {
  const parts: Uint8Array[] = [];
  for (let offset = log.logStartOffset; offset < replica.highWatermark; ) {
    const range = log.locate(offset, 1 << 20, replica.highWatermark);
    if (range === null) break;
    const { fd, filePosition, length } = range;
    parts.push(Buffer.from(range.readBuffered() ?? disk.readFd(fd, filePosition, length)));
    offset = range.nextOffset;
  }
  return Buffer.concat(parts);
}
