/** Producers compress large bodies. They are stored plain, so that any protocol can read them. */
import { inflateSync } from 'node:zlib';
import { RemotingError } from './codes.js';

const COMPRESSED_FLAG = 1;
const PLAIN_BYTES_MAX = 16 << 20;
/** By the type in bits 8 to 10 of `sysFlag`. Old clients leave it 0. */
const FORMATS = ['zlib', 'LZ4', 'zstd', 'zlib'];
/** Kafka uses the same frame formats. */
const KAFKA_CODECS: Readonly<Record<string, number>> = { LZ4: 3, zstd: 4 };

export function isCompressed(sysFlag: number): boolean {
  return (sysFlag & COMPRESSED_FLAG) !== 0;
}

/** Rejects with RemotingError. */
export async function decompressBody(body: Buffer, sysFlag: number): Promise<Buffer> {
  const format = FORMATS[(sysFlag >> 8) & 7];
  if (format === undefined) throw new RemotingError('MESSAGE_ILLEGAL', 'unknown compression type');
  const codec = KAFKA_CODECS[format];
  try {
    if (codec === undefined) return inflateSync(body, { maxOutputLength: PLAIN_BYTES_MAX });
    const { decompress, loadCodec } = await import('../../../pool/codecs.js');
    await loadCodec(codec);
    return decompress(codec, body, PLAIN_BYTES_MAX);
  } catch {
    const reason = `the body is not valid ${format}, or expands to over ${PLAIN_BYTES_MAX} bytes`;
    throw new RemotingError('MESSAGE_ILLEGAL', reason);
  }
}
