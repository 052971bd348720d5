/** Sets of partitions as text, such as `0-3, 7`. */

/** More than any topic has. */
const PARTITIONS_MAX = 100_000;

export function formatRanges(partitions: readonly number[]): string {
  const ranges: [number, number][] = [];
  for (const partition of partitions.toSorted((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last?.[1] === partition - 1) last[1] = partition;
    else ranges.push([partition, partition]);
  }
  return ranges.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(', ');
}

/** Undefined for blank text, which stands for all partitions. */
export function parseRanges(text: string): number[] | undefined {
  if (text.trim() === '') return undefined;
  const partitions = new Set<number>();
  for (const part of text.split(',')) {
    const [, from, to = from] = /^\s*(\d+)\s*(?:-\s*(\d+)\s*)?$/.exec(part) ?? [];
    const [first, last] = [Number(from), Number(to)];
    if (!(first <= last && last < PARTITIONS_MAX)) {
      throw new Error(`"${part.trim()}" is not a partition or a range such as 0-3.`);
    }
    for (let partition = first; partition <= last; partition++) partitions.add(partition);
  }
  return [...partitions];
}
