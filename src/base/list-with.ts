/**
 * Appends in place, except to an empty list: V8 would reserve 17 slots, and thousands of lists
 * never hold more than one entry.
 */
export function listWith<T>(list: T[], entry: T): T[] {
  if (list.length === 0) return [entry];
  list.push(entry);
  return list;
}
