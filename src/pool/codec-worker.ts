/** The worker of {@link CodecPool}: validates one batch, and recompresses it if asked to. */
import type { CodecResult, CodecTask } from '../records/batch-codecs.js';
import { scanBatch } from './batch-scan.js';
import { compress } from './compressors.js';

export async function check({ batch, targetCodec, level }: CodecTask): Promise<CodecResult> {
  if (targetCodec === null) return { scan: await scanBatch(batch) };
  const chunks: Uint8Array[] = [];
  const scan = await scanBatch(batch, (chunk) => chunks.push(chunk));
  if ('error' in scan) return { scan };
  const plain = Buffer.concat(chunks.splice(0));
  return { scan, payload: targetCodec === 0 ? plain : await compress(targetCodec, plain, level) };
}
