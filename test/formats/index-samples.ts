/** A chunk of the attribute index with a value in every column. It also pins the hashes. */
import { attributeHeaders } from '#src/delivery/attributes.js';
import { encodeChunk } from '#src/delivery/index/chunks/chunk-format.js';
import { OpenChunk } from '#src/delivery/index/chunks/chunk.js';

export function indexChunk(): Buffer {
  const chunk = new OpenChunk(5);
  const headers = attributeHeaders({ delayMs: 30, priority: 2, ttlMs: 40, id: 'id' });
  chunk.add({ offset: 5, timestamp: 1_000, key: Buffer.from('key'), value: null, headers }, 9);
  chunk.add({ offset: 7, timestamp: 999, key: null, value: Buffer.from('v'), headers: [] }, -1);
  return encodeChunk(chunk);
}
