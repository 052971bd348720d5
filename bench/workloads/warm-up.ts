/** Runs a load in slices until its rate is steady, or until a time limit. */

export type WarmUpLimits = { readonly minMs: number; readonly maxMs: number };

export type WarmUp = {
  readonly seconds: number;
  /** Thousands of records per second in each slice. */
  readonly rates: readonly number[];
  readonly isSteady: boolean;
};

const TOLERANCE = 0.1;
const SPAN_SLICES_MIN = 2;

export async function warmUp(
  runSlice: () => Promise<number>,
  { minMs, maxMs }: WarmUpLimits,
  now = () => performance.now(),
): Promise<WarmUp> {
  const startMs = now();
  const rates: number[] = [];
  for (;;) {
    rates.push(await runSlice());
    const elapsedMs = now() - startMs;
    const isSteady = elapsedMs >= minMs && hasLevelledOff(rates);
    if (isSteady || elapsedMs >= maxMs) {
      return { seconds: Math.round(elapsedMs / 1e3), rates, isSteady };
    }
  }
}

/**
 * Compares the last third of the slices with the third before it. Comparing adjacent slices would
 * miss a JVM that gains a few percent per slice for minutes.
 */
function hasLevelledOff(rates: readonly number[]): boolean {
  const span = Math.max(SPAN_SLICES_MIN, Math.floor(rates.length / 3));
  if (rates.length < 2 * span) return false;
  const sum = (part: readonly number[]) => part.reduce((total, rate) => total + rate, 0);
  const earlier = sum(rates.slice(-2 * span, -span));
  return Math.abs(sum(rates.slice(-span)) - earlier) < TOLERANCE * earlier;
}
