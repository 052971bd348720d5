/**
 * The two text files that Kafka keeps in a partition directory. `leader-epoch-checkpoint` is
 * derived from the replica state, for operators and Kafka's tools only. `partition.metadata`
 * identifies the topic that owns the directory. All calls block.
 *
 *   leader-epoch-checkpoint: 0 \n number of entries \n (epoch startOffset \n) …
 *   partition.metadata:      version: 0 \n topic_id: <22 characters>
 */
import type { EpochEntry } from '../../base/position.js';
import type { Offset, TopicId } from '../../base/units.js';
import { readWhole } from '../../base/small-file.js';
import { crc32c } from '../../native/crc32c.js';
import type { Disk, DiskFile } from '../disk/disk.js';
import { EPOCH_CHECKPOINT, PARTITION_METADATA } from './names.js';

const TOPIC_ID_LINE = /^topic_id: *([A-Za-z0-9_-]{22})\s*$/m;
const TEXT_BYTES_MAX = 64 << 10;

/** Omits epochs without batches, since Kafka keeps only the latest epoch at an offset. */
function epochCheckpointText(epochs: readonly EpochEntry[], logStart: Offset): string {
  const lines: { epoch: number; startOffset: Offset }[] = [];
  for (const { epoch, start } of epochs) {
    const startOffset = Math.max(start.offset, logStart);
    if (lines.at(-1)?.startOffset === startOffset) lines.pop();
    lines.push({ epoch, startOffset });
  }
  const text = lines.map(({ epoch, startOffset }) => `${epoch} ${startOffset}\n`);
  return `0\n${lines.length}\n${text.join('')}`;
}

export type EpochFileText = {
  readonly epochs: readonly EpochEntry[];
  readonly logStartOffset: Offset;
};

/** The file `leader-epoch-checkpoint` of one log. */
export class EpochFile {
  /** False when the file lacks the newest epoch. */
  isCurrent: boolean;
  readonly #disk: Disk;
  readonly #directory: string;
  #logStart: Offset | null = null;
  /** Checksum of the file's contents while it is current. */
  #crc = 0;

  /** `left` describes the file's contents after a clean shutdown. */
  constructor(disk: Disk, directory: string, left: EpochFileText | null) {
    this.#disk = disk;
    this.#directory = directory;
    this.isCurrent = left !== null;
    if (left === null) return;
    this.#crc = crcOf(Buffer.from(epochCheckpointText(left.epochs, left.logStartOffset)));
  }

  get #path(): string {
    return `${this.#directory}/${EPOCH_CHECKPOINT}`;
  }

  /** False if the file is missing or corrupt. */
  isValid(): boolean {
    if (!this.isCurrent) return true;
    const isThere = this.#disk.fileSize(this.#path) >= 0;
    return isThere && crcOf(readWhole(this.#disk, this.#path)) === this.#crc;
  }

  /** Whether the file is current and also reflects this log start offset. */
  isExact(logStart: Offset): boolean {
    return this.isCurrent && logStart === this.#logStart;
  }

  write(epochs: readonly EpochEntry[], logStart: Offset): void {
    const text = epochCheckpointText(epochs, logStart);
    this.#disk.close(writeInPlace(this.#disk, this.#path, text));
    this.#crc = crcOf(Buffer.from(text));
    this.isCurrent = true;
    this.#logStart = logStart;
  }
}

/** Writes the file without a sync. It is rewritten durably with the first batch. */
export function writeFirstMetadata(disk: Disk, directory: string, topicId: TopicId): void {
  disk.close(beginPartitionMetadata(disk, directory, topicId));
}

/** Writes in place, so the file must be missing or identical. Returns it open for a sync. */
export function beginPartitionMetadata(disk: Disk, directory: string, topicId: TopicId): DiskFile {
  return writeInPlace(disk, `${directory}/${PARTITION_METADATA}`, metadataText(topicId));
}

/** Replaces the file atomically. The caller must sync the directory. */
export function writePartitionMetadata(disk: Disk, directory: string, topicId: TopicId): void {
  const path = `${directory}/${PARTITION_METADATA}`;
  const file = writeInPlace(disk, `${path}.tmp`, metadataText(topicId));
  try {
    disk.syncNow(file);
  } finally {
    disk.close(file);
  }
  disk.rename(`${path}.tmp`, path);
}

/**
 * Makes an existing file durable without needing free space. Rewrites it first, because a sync
 * alone succeeds even if an earlier failed sync dropped the page.
 */
export function syncPartitionMetadata(disk: Disk, directory: string, topicId: TopicId): void {
  const file = beginPartitionMetadata(disk, directory, topicId);
  try {
    disk.syncNow(file);
  } finally {
    disk.close(file);
  }
}

/** Whether `partition.metadata` has exactly the expected contents. */
export function isMetadataValid(disk: Disk, directory: string, topicId: TopicId): boolean {
  const path = `${directory}/${PARTITION_METADATA}`;
  return disk.fileSize(path) >= 0 && readWhole(disk, path).toString() === metadataText(topicId);
}

function crcOf(bytes: Uint8Array): number {
  return crc32c(bytes, 0, bytes.length);
}

function metadataText(topicId: TopicId): string {
  return `version: 0\ntopic_id: ${topicId}`;
}

/** The topic id in `partition.metadata`, or null if it is missing or malformed. */
export function readPartitionTopicId(disk: Disk, directory: string): TopicId | null {
  const path = `${directory}/${PARTITION_METADATA}`;
  const size = Math.min(disk.fileSize(path), TEXT_BYTES_MAX);
  if (size <= 0) return null;
  const bytes = Buffer.alloc(size);
  const file = disk.openFile(path, 'read');
  try {
    disk.readAt(file, 0, bytes, 0, size);
  } finally {
    disk.close(file);
  }
  return TOPIC_ID_LINE.exec(bytes.toString('utf8'))?.[1] ?? null;
}

/** Avoids truncating to zero, which makes the file system flush the file on close. */
function writeInPlace(disk: Disk, path: string, text: string): DiskFile {
  const bytes = Buffer.from(text);
  disk.clearWriteFailure(path);
  const file = disk.openFile(path, 'create');
  try {
    disk.writeAt(file, 0, bytes, 0, bytes.length);
    if (disk.fileSize(path) > bytes.length) disk.truncate(file, bytes.length);
  } catch (error) {
    disk.close(file);
    throw error;
  }
  return file;
}
