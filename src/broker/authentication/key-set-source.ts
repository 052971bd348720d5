/** Reads the JSON Web Key Set of `oauth.jwksUrl`, within a size and a time limit. */
import { createReadStream } from 'node:fs';

const KEY_SET_BYTES_MAX = 1 << 20;
/** Well inside the deadline of the login that waits for it. */
const TIMEOUT_MS = 4_000;

export async function readKeySet(url: URL, timeoutMs = TIMEOUT_MS): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of await open(url, AbortSignal.timeout(timeoutMs))) {
    bytes += chunk.length;
    if (bytes > KEY_SET_BYTES_MAX) throw new Error(`more than ${KEY_SET_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  return new TextDecoder().decode(Buffer.concat(chunks));
}

async function open(url: URL, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> {
  if (url.protocol === 'file:') return createReadStream(url, { signal });
  // A redirect could leave HTTPS.
  const { status, body } = await fetch(url, { signal, redirect: 'manual' });
  if (status === 200 && body !== null) return body;
  await body?.cancel();
  throw new Error(`HTTP status ${status}`);
}
