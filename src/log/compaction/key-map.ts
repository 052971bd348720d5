/**
 * The newest offset of each key in a range of offsets, within a fixed amount of memory.
 *
 * Keys are not stored: a slot of the open-addressing table holds a keyed 128-bit hash and an
 * offset. A bitmap marks the offsets that were superseded within the range, so those records are
 * hashed only once. No result depends on the secret, so a simulation still repeats from its seed.
 */
import { randomFillSync } from 'node:crypto';
import { MessageChannel } from 'node:worker_threads';
import { sipHash128 } from '../../base/siphash.js';
import type { Offset } from '../../base/units.js';

/** After the hash: the offset relative to the start, plus one. Zero marks a free slot. */
const OFFSET_WORD = 4;
const SLOT_WORDS = 5;
const SLOT_BYTES = 4 * SLOT_WORDS;
const LOAD_MAX = 0.85;
const BITMAP_SHARE_MAX = 1 / 16;
/** A smaller table is left to the garbage collector. */
const RELEASE_BYTES_MIN = 1 << 20;

export class KeyMap {
  readonly startOffset: Offset;
  readonly sizeBytes: number;
  #endOffset: Offset;
  /** Invariant: less than the number of free slots, so every probe ends. */
  #keysLeft: number;
  readonly #slotCount: number;
  readonly #slots: Int32Array<ArrayBuffer>;
  readonly #superseded: Uint8Array;
  readonly #secret = randomFillSync(new Int32Array(4));
  readonly #hash = new Int32Array(4);

  /** Holds at least one key, however small `bytesMax` is. */
  constructor(startOffset: Offset, endOffset: Offset, bytesMax: number) {
    const offsets = Math.min(endOffset - startOffset, Math.ceil(8 * bytesMax * BITMAP_SHARE_MAX));
    const bitmapBytes = Math.ceil(offsets / 8);
    const slotsMax = Math.floor((bytesMax - bitmapBytes) / SLOT_BYTES);
    this.#slotCount = Math.max(2, Math.min(slotsMax, Math.ceil(offsets / LOAD_MAX) + 1));
    this.#keysLeft = Math.floor(this.#slotCount * LOAD_MAX);
    this.startOffset = startOffset;
    this.#endOffset = startOffset + offsets;
    this.sizeBytes = this.#slotCount * SLOT_BYTES + bitmapBytes;
    const memory = new ArrayBuffer(this.sizeBytes);
    this.#slots = new Int32Array(memory, 0, this.#slotCount * SLOT_WORDS);
    this.#superseded = new Uint8Array(memory, this.#slots.byteLength);
  }

  /** Where the range ends. It drops to the offset of the first key that does not fit. */
  get endOffset(): Offset {
    return this.#endOffset;
  }

  /** Adds the key `bytes[start, end)`, unless it is outside the range. Offsets must ascend. */
  put(bytes: Uint8Array, start: number, end: number, offset: Offset): void {
    if (offset < this.startOffset || offset >= this.#endOffset) return;
    const slots = this.#slots;
    const at = this.#find(bytes, start, end);
    const previous = (slots[at + OFFSET_WORD] as number) - 1;
    if (previous >= 0) {
      (this.#superseded[previous >> 3] as number) |= 1 << (previous & 7);
    } else if (this.#keysLeft === 0) {
      this.#endOffset = offset;
      return;
    } else {
      this.#keysLeft -= 1;
      for (let i = 0; i < OFFSET_WORD; i++) slots[at + i] = this.#hash[i] as number;
    }
    slots[at + OFFSET_WORD] = offset - this.startOffset + 1;
  }

  /** Whether the range has a newer record with this record's key. */
  isSuperseded(bytes: Uint8Array, start: number, end: number, offset: Offset): boolean {
    if (offset >= this.startOffset) return this.countSuperseded(offset, offset + 1) === 1;
    return this.#slots[this.#find(bytes, start, end) + OFFSET_WORD] !== 0;
  }

  /** `from` must not be below the start. */
  countSuperseded(from: Offset, to: Offset): number {
    const end = Math.min(to, this.#endOffset) - this.startOffset;
    let count = 0;
    for (let i = from - this.startOffset; i < end; i++) {
      count += ((this.#superseded[i >> 3] as number) >> (i & 7)) & 1;
    }
    return count;
  }

  /** Frees the memory now, so that it does not add to that of the next job. */
  release(): void {
    if (this.sizeBytes < RELEASE_BYTES_MIN) return;
    // Node 20 lacks ArrayBuffer.transfer. A buffer that is sent to a closed port is freed.
    const { port1 } = new MessageChannel();
    port1.close();
    port1.postMessage(null, [this.#slots.buffer]);
  }

  /** The index of the key's slot, or of the free slot where it belongs. */
  #find(bytes: Uint8Array, start: number, end: number): number {
    const hash = this.#hash;
    const slots = this.#slots;
    sipHash128(this.#secret, bytes, start, end, hash);
    let at = (((hash[0] as number) >>> 1) % this.#slotCount) * SLOT_WORDS;
    while (slots[at + OFFSET_WORD] !== 0) {
      const isMatch =
        slots[at] === hash[0] &&
        slots[at + 1] === hash[1] &&
        slots[at + 2] === hash[2] &&
        slots[at + 3] === hash[3];
      if (isMatch) break;
      at += SLOT_WORDS;
      if (at === slots.length) at = 0;
    }
    return at;
  }
}
