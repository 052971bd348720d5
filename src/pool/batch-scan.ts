/** Decompresses a client's batch in order to validate its records. Runs on the calling thread. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { LograftError } from '../base/errors.js';
import { BATCH_HEADER_BYTES, codecOf, readBatchHeader } from '../records/batch.js';
import { type RecordFault, type RecordScan, RecordScanner } from '../records/record-scanner.js';
import { decompressChunks, decompressTransient, isOversized } from './codecs.js';

/** Blocks from native decoders are freed only between turns of the event loop. */
const TURN_BYTES_MAX = 4 * 1024 * 1024;

/** Null when the records take more than `plainBytesMax`. */
export function scanSmallBatch(batch: Uint8Array, plainBytesMax: number): RecordScan | null {
  const scanner = new RecordScanner(readBatchHeader(batch, 0));
  const payload = batch.subarray(BATCH_HEADER_BYTES);
  try {
    for (const block of decompressTransient(codecOf(batch), payload, plainBytesMax)) {
      if (!scanner.push(block)) break;
    }
    return scanner.finish();
  } catch (error) {
    return isOversized(error) ? null : faultOf(error);
  }
}

/** Streams the records and stops at the first invalid one. */
export async function scanBatch(
  batch: Uint8Array,
  onChunk?: (chunk: Uint8Array) => void,
): Promise<RecordScan> {
  const scanner = new RecordScanner(readBatchHeader(batch, 0));
  let turnBytes = 0;
  // A busy piscina worker goes from task to task without a turn.
  await nextTurn();
  try {
    for await (const chunk of decompressChunks(
      codecOf(batch),
      batch.subarray(BATCH_HEADER_BYTES),
    )) {
      if (!scanner.push(chunk)) break;
      onChunk?.(chunk);
      turnBytes += chunk.length;
      if (turnBytes < TURN_BYTES_MAX) continue;
      turnBytes = 0;
      await nextTurn();
    }
  } catch (error) {
    return faultOf(error);
  }
  return scanner.finish();
}

/** The CRC was valid, so a retry would fail too: CORRUPT_MESSAGE would make clients retry. */
function faultOf(error: unknown): RecordFault {
  if (!(error instanceof LograftError)) throw error;
  const { message } = error;
  return { error: isOversized(error) ? 'MESSAGE_TOO_LARGE' : 'INVALID_RECORD', message };
}
