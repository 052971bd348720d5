/**
 * Builds a turn frame (peer-frame.ts) during a loop iteration. Each message is encoded immediately,
 * with its partition's alias if the peer knows it.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import type { RaftMessage } from '../../raft/messages.js';
import { fixedBytes, writeFixed } from './fixed-messages.js';
import { SentAliases } from './partition-aliases.js';
import { FRAME_HEAD_BYTES, FRAME_TURN, writeFrameHead } from './peer-frame.js';
import { VERSION_WITH_FIXED_LAYOUTS } from './peer-version.js';
import { writeMessage } from './raft-wire.js';
import { WireWriter } from './wire-writer.js';

export class TurnWriter {
  readonly #out = new WireWriter(FRAME_HEAD_BYTES);
  readonly #aliases = new SentAliases();
  #isEmpty = true;

  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** 0 if the frame has no message. */
  get byteLength(): number {
    return this.#isEmpty ? 0 : this.#out.length;
  }

  raft(group: PartitionKey, message: RaftMessage, version: number): void {
    const out = this.#open();
    const known = this.#aliases.find(group);
    const length = version >= VERSION_WITH_FIXED_LAYOUTS ? fixedBytes(message) : 0;
    if (known !== null && length > 0) {
      const at = out.reserveBlob(length);
      return writeFixed(out.buffer, at, known, message);
    }
    out.begin();
    if (known !== null) {
      out.integer(known);
      writeMessage(out, message, version);
    } else {
      out.text(group.topicId);
      out.integer(group.partition);
      writeMessage(out, message, version);
      const number = this.#aliases.assign(group);
      if (number !== null) out.integer(number);
    }
    out.end();
  }

  control(message: unknown): void {
    const out = this.#open();
    out.begin();
    out.value(message);
    out.end();
  }

  /**
   * Returns the frame with its length prefix but without the payload. Valid until the next message.
   */
  end(payloadBytes: number): Uint8Array {
    this.#out.end();
    const { bytes } = this.#out;
    writeFrameHead(bytes, FRAME_TURN, payloadBytes);
    this.#isEmpty = true;
    return bytes;
  }

  /** Discards the frame and the aliases when the connection closes. */
  reset(): void {
    this.#isEmpty = true;
    this.#aliases.clear();
  }

  #open(): WireWriter {
    const out = this.#out;
    if (this.#isEmpty) {
      out.clear();
      out.begin();
      this.#isEmpty = false;
    }
    return out;
  }
}
