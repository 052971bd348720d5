/**
 * Decides how many partitions of each pool the uniform assignor gives to each member. The result is
 * balanced in Kafka's sense: no partition could move to a subscriber with at least two fewer than
 * its owner. Equal subscriptions form one pool, and then the fewest possible partitions move. Pure.
 */

/** One subscriber's part of a pool. */
export type Share = {
  /** The member's index. */
  readonly member: number;
  /** The partitions of the pool that it had before. */
  readonly previous: { readonly length: number };
  quota: number;
};

type Pool = { readonly partitions: { readonly length: number }; readonly shares: readonly Share[] };

/**
 * Bounds the time on the shard thread. A long chain of overlapping subscriptions can reach it, and
 * then gets a complete but less even assignment.
 */
const SHARE_VISITS_MAX = 500_000;

/** Sets every quota. The quotas of a pool add up to its size. */
export function balanceQuotas(pools: readonly Pool[], memberCount: number): void {
  const loads = new Array<number>(memberCount).fill(0);
  const shares = pools.flatMap((pool) => pool.shares);
  for (const share of shares) setQuota(share, share.previous.length, loads);
  // Unowned partitions are placed before any owned one moves, those with the least choice first.
  const ordered = [...pools].sort((a, b) => a.shares.length - b.shares.length);
  for (const pool of ordered) level(pool, loads, ({ previous }) => previous.length);
  for (let visits = 0; visits < SHARE_VISITS_MAX; visits += shares.length) {
    let hasChanged = false;
    for (const pool of ordered) hasChanged = level(pool, loads, () => 0) || hasChanged;
    if (!hasChanged) return;
  }
}

/**
 * Water-filling: divides the pool so that its subscribers' total loads are as even as their minimum
 * quotas allow. Returns whether a quota changed.
 */
function level(
  { partitions, shares }: Pool,
  loads: number[],
  minOf: (share: Share) => number,
): boolean {
  const quotaAt = (share: Share, load: number): number =>
    Math.max(minOf(share), load - (loads[share.member] as number) + share.quota);
  const leftAt = (load: number): number =>
    shares.reduce((left, share) => left - quotaAt(share, load), partitions.length);
  // Binary search for the highest load that the pool can raise every subscriber to.
  let low = 0;
  let high = (loads[(shares[0] as Share).member] as number) + partitions.length;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (leftAt(middle) >= 0) low = middle;
    else high = middle - 1;
  }
  // The remainder goes where it saves a move, and otherwise stays put so that the passes converge.
  const rank = (share: Share): number =>
    2 * Number(share.previous.length > quotaAt(share, low)) +
    Number(share.quota > quotaAt(share, low));
  const candidates = shares.filter((share) => quotaAt(share, low + 1) > quotaAt(share, low));
  const raised = new Set(candidates.sort((a, b) => rank(b) - rank(a)).slice(0, leftAt(low)));
  let hasChanged = false;
  for (const share of shares) {
    const quota = quotaAt(share, raised.has(share) ? low + 1 : low);
    hasChanged ||= quota !== share.quota;
    setQuota(share, quota, loads);
  }
  return hasChanged;
}

function setQuota(share: Share, quota: number, loads: number[]): void {
  loads[share.member] = (loads[share.member] as number) + quota - share.quota;
  share.quota = quota;
}
