/** Maps asynchronously, with a bound on the calls in flight. */
const CONCURRENT_CALLS = 32;

export async function mapInChunks<T, R>(
  items: readonly T[],
  call: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  for (let at = 0; at < items.length; at += CONCURRENT_CALLS) {
    results.push(...(await Promise.all(items.slice(at, at + CONCURRENT_CALLS).map(call))));
  }
  return results;
}
