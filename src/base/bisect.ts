/** Binary search over anything that has an index. Pure. */

/** The first index in `[from, to)` that passes a monotonic test, or `to`. */
export function bisect(from: number, to: number, passes: (index: number) => boolean): number {
  let low = from;
  for (let high = to; low < high; ) {
    const middle = (low + high) >>> 1;
    if (passes(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
