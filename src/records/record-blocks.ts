/**
 * A block is an encoded record without the fields that depend on its position in a batch. Native
 * code combines blocks from many requests into one batch without parsing them. Pure.
 *
 *   timestamp (8) | tail length (4) | tail: keyLength | key | valueLength | value | headers …
 *
 * native/core/record_blocks.h reads this format.
 */
import { Buffer } from 'node:buffer';
import { readUint32, writeInt64, writeUint32 } from '../base/int64.js';
import type { RecordInput } from './batch.js';
import { measureRecord, writeTail } from './record-writer.js';

const AT_TAIL_LENGTH = 8;
const HEAD_BYTES = 12;
/** Attributes and two deltas of zero, a byte each. */
const BEFORE_TAIL_BYTES = 3;
/** A length of -1 as a varint. */
const NULL_LENGTH = 1;

export function blockOf(record: RecordInput): Buffer {
  const timestamp = record.timestamp ?? -1;
  const measured = measureRecord(record, 0, timestamp);
  const tailBytes = measured.bodyBytes - BEFORE_TAIL_BYTES;
  const block = Buffer.allocUnsafe(HEAD_BYTES + tailBytes);
  writeInt64(block, timestamp, 0);
  writeUint32(block, tailBytes, AT_TAIL_LENGTH);
  writeTail(block, HEAD_BYTES, measured);
  return block;
}

export function hasKeylessBlock(blocks: Uint8Array): boolean {
  for (let at = 0; at < blocks.length; at += HEAD_BYTES + readUint32(blocks, at + AT_TAIL_LENGTH)) {
    if (blocks[at + HEAD_BYTES] === NULL_LENGTH) return true;
  }
  return false;
}
