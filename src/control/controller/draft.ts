/**
 * Collects the records of one controller operation. Each is applied to a private image immediately,
 * so later items of the operation see it. A draft is appended as one batch or discarded. Pure.
 */
import { applyRecord, type ClusterImage } from '../image/image.js';
import { METADATA_BATCH_BYTES_MAX } from '../limits.js';
import type { Refusal } from '../operations.js';
import { encodeRecord, type MetadataRecord } from '../image/records.js';

export class Draft {
  #image: ClusterImage;
  readonly #values: Uint8Array[] = [];
  #bytes = 0;

  constructor(image: ClusterImage) {
    this.#image = image;
  }

  /** The image with everything added so far. */
  get image(): ClusterImage {
    return this.#image;
  }

  /** Encoded records, in order. */
  get values(): readonly Uint8Array[] {
    return this.#values;
  }

  /** Returns an error and adds nothing if the batch would exceed its size limit. */
  add(record: MetadataRecord): Refusal | null {
    const value = encodeRecord(record);
    if (this.#bytes + value.length > METADATA_BATCH_BYTES_MAX) {
      return {
        error: 'POLICY_VIOLATION',
        message: 'Too many changes in one request; split it into smaller ones.',
      };
    }
    this.#push(record, value);
    return null;
  }

  /** Discards the records that `change` has added if it returns an error. */
  atomically(change: () => Refusal | null): Refusal | null {
    const [image, count, bytes] = [this.#image, this.#values.length, this.#bytes];
    const refusal = change();
    if (refusal !== null) [this.#image, this.#values.length, this.#bytes] = [image, count, bytes];
    return refusal;
  }

  /** The result is exempt from the batch limit. The request size bounds it. */
  addOutcome(requestId: string, result: Uint8Array): void {
    const record = { kind: 'outcome', requestId, result } as const;
    this.#push(record, encodeRecord(record));
  }

  #push(record: MetadataRecord, value: Uint8Array): void {
    this.#image = applyRecord(this.#image, record);
    this.#values.push(value);
    this.#bytes += value.length;
  }
}
