/**
 * Versions of the protocol between nodes. While a cluster is upgraded node by node, two builds talk
 * to each other: each end of a link says which versions it knows, and the link speaks the highest
 * that both do. Whoever writes something new asks the link's version first. Pure.
 *
 *     3   groups that go quiet, and beats that name them
 *     4   voters in appends and in snapshots
 *     5   further connections beside a link, named by `channel` in the greeting
 *
 * In a hello `version` is the lowest one and `versionMax` the highest. Builds that know version 3
 * only look at the first, and write no second.
 */

/** Both inclusive; `lowest <= highest`. */
export type VersionRange = { readonly lowest: number; readonly highest: number };

/** From this version of a link on, appends and snapshots may name voters. */
export const VERSION_WITH_VOTERS = 4;
/** From this version on, a greeting may name a channel. */
export const VERSION_WITH_CHANNELS = 5;

/** What this build speaks. The lowest one goes up when nobody upgrades from its builds any more. */
export const PEER_VERSIONS: VersionRange = { lowest: 3, highest: VERSION_WITH_CHANNELS };

/** What a link between two ends speaks; null when they have no version in common. */
export function commonVersion(a: VersionRange, b: VersionRange): number | null {
  const highest = Math.min(a.highest, b.highest);
  return highest >= Math.max(a.lowest, b.lowest) ? highest : null;
}

/** The range in the fields of a hello; null when it names none. */
export function toVersions(fields: Readonly<Record<string, unknown>>): VersionRange | null {
  const { version: lowest, versionMax: highest = lowest } = fields;
  const isRange = isVersion(lowest) && isVersion(highest) && lowest <= highest;
  return isRange ? { lowest, highest } : null;
}

function isVersion(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) > 0;
}
