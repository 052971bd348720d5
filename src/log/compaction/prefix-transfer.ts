/**
 * A compacted prefix as a byte stream, for a replica that lacks it or holds a corrupt one. Both
 * sides verify every block and hold one at a time. Runs on the shard thread.
 *
 *   | manifest length (4) | manifest | the log files of its segments, in order |
 */
import { assert } from '../../base/assert.js';
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import type { Disk, DiskFile, SyncDone } from '../disk/disk.js';
import { CorruptLogError, asStorageError, storageError } from '../disk/storage-error.js';
import type { LogConfig } from '../log-config.js';
import type { LogHealth } from '../log-health.js';
import { totalBytes } from '../retention.js';
import type { Generation, StoredBlock } from './generation.js';
import { type Manifest, decodeManifest, encodeManifest, isBlockValid } from './manifest.js';
import { PrefixWriter, writerOptions } from './prefix-writer.js';
import type { StagedPrefix } from './staged-prefix.js';

const LENGTH_BYTES = 4;
/** Enough for the block table of a terabyte. */
const MANIFEST_BYTES_MAX = 512 << 20;
const NO_BYTES = Buffer.alloc(0);

export class PrefixExport {
  readonly fingerprint: string;
  readonly sizeBytes: number;
  readonly #generation: Generation;
  readonly #health: LogHealth;
  readonly #head: Buffer;
  /** A block's position in the stream, minus its `bytesBefore`. */
  readonly #shift: number;
  #last: { readonly stored: StoredBlock; readonly bytes: Buffer } | null = null;
  #unpin: (() => void) | null;

  constructor(generation: Generation, health: LogHealth, startOffset: Offset) {
    const { manifest, damage } = generation;
    if (manifest === null || damage !== null) throw new CorruptLogError(damage?.offset ?? 0);
    const segments = manifest.segments.filter(({ nextOffset }) => nextOffset > startOffset);
    const encoded = encodeManifest({ ...manifest, startOffset, segments });
    this.#head = Buffer.concat([Buffer.alloc(LENGTH_BYTES), encoded]);
    this.#head.writeUInt32BE(encoded.length);
    this.fingerprint = generation.fingerprint;
    this.sizeBytes = this.#head.length + totalBytes(segments);
    this.#shift = this.sizeBytes - totalBytes(manifest.segments);
    this.#generation = generation;
    this.#health = health;
    this.#unpin = generation.pin();
  }

  /** Reads between 1 and `maxBytes` bytes. May call back synchronously. */
  read(
    position: number,
    maxBytes: number,
    done: (error: Error | null, bytes: Uint8Array) => void,
  ): void {
    assert(this.#unpin !== null, 'an export is read before its release');
    assert(position >= 0 && position < this.sizeBytes, 'a position in the export', { position });
    if (position < this.#head.length) {
      return done(null, this.#head.subarray(position, position + maxBytes));
    }
    const generation = this.#generation;
    const at = position - this.#shift;
    const index = generation.search(({ bytesBefore }) => bytesBefore > at) - 1;
    const stored = generation.blocks[index] as StoredBlock;
    const respond = (error: Error | null, bytes: Buffer): void => {
      if (error !== null) return done(error, NO_BYTES);
      this.#last = { stored, bytes };
      done(null, bytes.subarray(at - stored.bytesBefore).subarray(0, maxBytes));
    };
    if (this.#last?.stored === stored) return respond(null, this.#last.bytes);
    try {
      this.#health.read(() => generation.readLater(stored, respond));
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      done(error, NO_BYTES);
    }
  }

  release(): void {
    this.#unpin?.();
    this.#unpin = null;
  }
}

export class PrefixInstall {
  readonly staged: StagedPrefix;
  receivedBytes = 0;
  readonly #disk: Disk;
  readonly #writer: PrefixWriter;
  readonly #parser = this.#parse();
  /** The next part of the stream, or null at its end. */
  #part: Buffer | null = null;
  #partBytes = 0;
  /** Set once the whole stream has been verified. */
  #manifest: Manifest | null = null;
  #syncs = 0;
  #syncError: Error | null = null;
  #onSynced: (() => void) | null = null;

  constructor(disk: Disk, staged: StagedPrefix, config: LogConfig) {
    this.staged = staged;
    this.#disk = disk;
    const options = writerOptions(staged.folder, config);
    this.#writer = new PrefixWriter(disk, options, (file) => this.#syncAndClose(file));
    staged.onEnd(() => this.#writer.close());
    this.#nextPart();
  }

  /** Takes the next bytes of the stream. Throws CORRUPT, CLOSED or a storage error, and aborts. */
  write(bytes: Uint8Array): void {
    this.#orAbort(() => {
      for (let at = 0; at < bytes.length; ) {
        if (this.#part === null) throw invalidStream('is too long');
        const piece = bytes.subarray(at, at + this.#part.length - this.#partBytes);
        this.#part.set(piece, this.#partBytes);
        this.#partBytes += piece.length;
        at += piece.length;
        if (this.#partBytes === this.#part.length) this.#nextPart();
      }
    });
    this.receivedBytes += bytes.length;
  }

  /** Seals {@link staged}. An error aborts it. */
  finish(done: SyncDone): void {
    let contents: Manifest;
    try {
      contents = this.#orAbort(() => {
        if (this.#manifest === null) throw invalidStream('is incomplete');
        return { ...this.#manifest, segments: this.#writer.finish() };
      });
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      return done(error);
    }
    this.staged.bounds = { startOffset: contents.startOffset, endOffset: contents.endOffset };
    this.#onSynced = () => {
      if (this.#syncError === null) return this.staged.seal(contents, done);
      this.abort();
      done(storageError(this.#syncError, `sync ${this.staged.folder}`));
    };
    if (this.#syncs === 0) this.#onSynced();
  }

  abort(): void {
    this.staged.abort();
  }

  /** Yields a buffer for each part of the stream, and continues once it has been filled. */
  *#parse(): Generator<Buffer, null> {
    const length = Buffer.alloc(LENGTH_BYTES);
    yield length;
    if (length.readUInt32BE() > MANIFEST_BYTES_MAX) throw invalidStream('has no manifest');
    const encoded = Buffer.allocUnsafe(length.readUInt32BE());
    yield encoded;
    const manifest = decodeManifest(encoded);
    if (manifest === null) throw invalidStream('has a corrupt manifest');
    for (const block of manifest.segments.flatMap(({ blocks }) => blocks)) {
      const bytes = Buffer.allocUnsafe(block.sizeBytes);
      yield bytes;
      if (!isBlockValid(block, bytes)) throw invalidStream(`is corrupt at ${block.baseOffset}`);
      this.#writer.append(bytes);
    }
    this.#manifest = manifest;
    return null;
  }

  #nextPart(): void {
    this.#part = this.#parser.next().value;
    this.#partBytes = 0;
  }

  #syncAndClose(file: DiskFile): void {
    this.#syncs += 1;
    this.#disk.syncLater(file, (error) => {
      this.#disk.close(file);
      this.#syncError ??= error;
      this.#syncs -= 1;
      if (this.#syncs === 0) this.#onSynced?.();
    });
  }

  #orAbort<T>(work: () => T): T {
    const { folder, hasEnded } = this.staged;
    if (hasEnded) throw new LograftError('CLOSED', `${folder} was abandoned`);
    try {
      return work();
    } catch (error) {
      this.abort();
      throw asStorageError(error, `write ${folder}`);
    }
  }
}

function invalidStream(fault: string): LograftError {
  return new LograftError('CORRUPT', `the received compacted prefix ${fault}`);
}
