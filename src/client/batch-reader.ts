/**
 * Reads the records of a fetched batch while it is being decompressed. It holds one chunk or one
 * record at a time, whichever is larger, however far the batch expands.
 */
import { LograftError } from '../base/errors.js';
import { decompressChunks } from '../pool/codecs.js';
import { BATCH_HEADER_BYTES, codecOf, readBatchHeader } from '../records/batch.js';
import { type LogRecord, readRecord } from '../records/records.js';
import { RecordFramer } from '../records/record-framer.js';

/** An empty header is two bytes in a batch, but an object here. This many fit in 1 MiB. */
const HEADERS_MAX = 2 ** 19;

/** Yields the records in order, a few at a time. Throws LograftError CORRUPT. */
export async function* readBatch(batch: Uint8Array): AsyncGenerator<LogRecord[]> {
  const header = readBatchHeader(batch, 0);
  const framer = new RecordFramer();
  let left = header.recordCount;
  for await (const chunk of decompressChunks(codecOf(batch), batch.subarray(BATCH_HEADER_BYTES))) {
    const records: LogRecord[] = [];
    for (const run of framer.push(chunk)) {
      for (; left > 0 && run.at < run.end; left--)
        records.push(readRecord(run, header, HEADERS_MAX));
    }
    yield records;
  }
  if (left > 0) {
    throw new LograftError(
      'CORRUPT',
      `the batch at offset ${header.baseOffset} lacks ${left} of its records`,
    );
  }
}
