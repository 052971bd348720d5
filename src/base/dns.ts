/** Host name lookup through the system resolver. */
import { lookup } from 'node:dns/promises';

/** IPv4 first, because `0.0.0.0` is the usual listen address. */
export async function systemLookup(host: string): Promise<readonly string[]> {
  const found = await lookup(host, { all: true });
  return found.sort((a, b) => a.family - b.family).map(({ address }) => address);
}
