/**
 * The output of one TLS connection, gathered into blocks for encryption. A file range that is cold
 * or far from the head waits as a duplicated descriptor, and is then read one block at a time.
 */
import { read } from 'node:fs';
import type { FilePosition } from '../../base/units.js';
import { closeDescriptor, duplicateDescriptor, readResident } from '../../native/descriptors.js';

/** A buffer whose first `length` bytes are used. */
export type Block = { buffer: Buffer; length: number };
type Range = { readonly buffer: null; readonly fd: number; position: FilePosition; length: number };

const SMALL_BLOCK_BYTES = 4 << 10;
/** Fits in the CPU cache together with its ciphertext. */
const BLOCK_BYTES = 256 << 10;
/** Ranges that end this close to the head are copied at once. */
const COPY_AHEAD_BYTES = 2 * BLOCK_BYTES;
/** A shorter range is not worth a descriptor. */
const RANGE_BYTES_MIN = 32 << 10;
/** Unused buffers that a thread keeps of each size. */
const SPARE_BUFFERS_MAX = 32;

const spareSmall: Buffer[] = [];
const spareLarge: Buffer[] = [];

export class OutboundQueue {
  readonly #items: (Block | Range)[] = [];
  readonly #onRead: (failure: string | null) => void;
  #bytes = 0;
  #rangeBytes = 0;
  /** The range of the background read. Its descriptor stays open until the read ends. */
  #reading: Range | null = null;

  /** `onRead` is called when a background read has ended. */
  constructor(onRead: (failure: string | null) => void) {
    this.#onRead = onRead;
  }

  /** Includes taken blocks until they are released. */
  get bytes(): number {
    return this.#bytes;
  }

  get memoryBytes(): number {
    return this.#bytes - this.#rangeBytes;
  }

  append(bytes: Uint8Array, start: number, end: number): void {
    for (let at = start; at < end; ) {
      const block = this.#tail(end - at);
      const count = Math.min(end - at, block.buffer.length - block.length);
      block.buffer.set(
        count === bytes.length ? bytes : bytes.subarray(at, at + count),
        block.length,
      );
      block.length += count;
      at += count;
    }
    this.#bytes += end - start;
  }

  /** The caller may close `fd` afterwards. Throws errno errors. */
  appendRange(fd: number, position: FilePosition, length: number): void {
    const isCopied = length < RANGE_BYTES_MIN || this.#bytes + length <= COPY_AHEAD_BYTES;
    const copied = isCopied ? this.#copyResident(fd, position, length) : 0;
    const rest = length - copied;
    if (rest === 0) return;
    this.#items.push({
      buffer: null,
      fd: duplicateDescriptor(fd),
      position: position + copied,
      length: rest,
    });
    this.#bytes += rest;
    this.#rangeBytes += rest;
  }

  /** Returns null if the queue is empty or waits for the disk. Throws errno errors. */
  take(): Block | null {
    const head = this.#items[0];
    if (head === undefined || this.#reading !== null) return null;
    if (head.buffer !== null) return this.#items.shift() as Block;
    const wanted = Math.min(head.length, BLOCK_BYTES);
    const buffer = allocate(wanted);
    const length = readResident(head.fd, head.position, buffer, 0, wanted);
    if (length > 0) return this.#advance(head, { buffer, length });
    this.#readInBackground(head, buffer, wanted);
    return null;
  }

  /** Call when a taken block has been sent. */
  release(block: Block): void {
    this.#bytes -= block.length;
    recycle(block.buffer);
  }

  /** Closes the descriptors. The queue must not be used afterwards. */
  close(): void {
    for (const item of this.#items.splice(0)) {
      if (item.buffer === null && item !== this.#reading) closeDescriptor(item.fd);
    }
  }

  #copyResident(fd: number, position: FilePosition, length: number): number {
    let copied = 0;
    while (copied < length) {
      const block = this.#tail(length - copied);
      const wanted = Math.min(length - copied, block.buffer.length - block.length);
      const count = readResident(fd, position + copied, block.buffer, block.length, wanted);
      block.length += count;
      this.#bytes += count;
      copied += count;
      if (count < wanted) break;
    }
    return copied;
  }

  #readInBackground(range: Range, buffer: Buffer, wanted: number): void {
    this.#reading = range;
    read(range.fd, buffer, 0, wanted, range.position, (error, length) => {
      this.#reading = null;
      const isClosed = this.#items[0] !== range;
      if (isClosed) return closeDescriptor(range.fd);
      if (error !== null || length === 0)
        return this.#onRead(error?.code ?? 'file range ended early');
      this.#items.unshift(this.#advance(range, { buffer, length }));
      this.#onRead(null);
    });
  }

  #advance(head: Range, block: Block): Block {
    head.position += block.length;
    head.length -= block.length;
    this.#rangeBytes -= block.length;
    if (head.length === 0) {
      this.#items.shift();
      closeDescriptor(head.fd);
    }
    return block;
  }

  /** The last block, with free space. A small one grows, so a header leaves with its payload. */
  #tail(wanted: number): Block {
    const last = this.#items.at(-1);
    if (last === undefined || last.buffer === null || last.length === BLOCK_BYTES) {
      const block = { buffer: allocate(wanted), length: 0 };
      this.#items.push(block);
      return block;
    }
    const { buffer, length } = last;
    if (buffer.length < BLOCK_BYTES && length + wanted > buffer.length) {
      last.buffer = allocate(BLOCK_BYTES);
      buffer.copy(last.buffer, 0, 0, length);
      recycle(buffer);
    }
    return last;
  }
}

function allocate(wanted: number): Buffer {
  if (wanted > SMALL_BLOCK_BYTES) return spareLarge.pop() ?? Buffer.allocUnsafeSlow(BLOCK_BYTES);
  return spareSmall.pop() ?? Buffer.allocUnsafeSlow(SMALL_BLOCK_BYTES);
}

function recycle(buffer: Buffer): void {
  const spare = buffer.length === BLOCK_BYTES ? spareLarge : spareSmall;
  if (spare.length < SPARE_BUFFERS_MAX) spare.push(buffer);
}
