/** Renews the lease of one message. It measures durations only, so clock skew does not matter. */

const RENEWALS_PER_LEASE = 3;

/**
 * `extend` resolves to false if the lease has ended. `onLost` is called then, or when a whole lease
 * passes without a renewal. Returns a function that stops renewing.
 */
export function renewLease(
  leaseMs: number,
  extend: () => Promise<boolean>,
  onLost: () => void,
): () => void {
  let expiry = setTimeout(onLost, leaseMs);
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    clearTimeout(expiry);
    clearInterval(renewal);
  };
  const renewal = setInterval(async () => {
    const startMs = performance.now();
    // After a failed request, the next renewal or the expiry decides.
    const isHeld = await extend().catch(() => null);
    if (isStopped || isHeld === null) return;
    if (!isHeld) {
      stop();
      return onLost();
    }
    clearTimeout(expiry);
    expiry = setTimeout(onLost, Math.max(0, startMs + leaseMs - performance.now()));
  }, leaseMs / RENEWALS_PER_LEASE);
  return stop;
}
