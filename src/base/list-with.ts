/** Appends to lists that exist per replica, and so should not reserve spare capacity. Pure. */

const COPIED_LENGTH_MAX = 8;

/**
 * Returns the list with one more entry. A short list is copied, because appending in place makes V8
 * reserve 17 slots, and thousands of lists never hold more than a few entries.
 */
export function listWith<T>(list: T[], entry: T): T[] {
  if (list.length < COPIED_LENGTH_MAX) return list.concat([entry]);
  list.push(entry);
  return list;
}
