/**
 * Versions of the peer protocol. Each end of a link announces a range, and the link uses the
 * highest common version, which makes rolling upgrades possible. Check the link's version before
 * sending anything new. Pure.
 *
 *     3   quiescent partitions, and their digest in heartbeats
 *     4   voters in appends and snapshots
 *     5   stall and RPC connections beside a link, named by `channel` in the greeting;
 *         compaction entries, cleaned offsets and snapshot offers (only at feature level 3);
 *         authentication before the greeting (configured, never negotiated)
 *     6   fixed layouts for appends and their acknowledgements
 *     7   tunnels through a third node; low-disk reports; the notice that a node drains its clients
 *
 * In a hello, `version` is the lowest version and `versionMax` the highest. Builds that only
 * support version 3 neither read nor write `versionMax`.
 */

/** Both inclusive; `lowest <= highest`. */
export type VersionRange = { readonly lowest: number; readonly highest: number };

/** From this version of a link on, appends and snapshots may name voters. */
export const VERSION_WITH_VOTERS = 4;
/** From this version on, a greeting may name a channel. */
export const VERSION_WITH_CHANNELS = 5;
/** From this version on, a turn frame may hold the messages of fixed-messages.ts. */
export const VERSION_WITH_FIXED_LAYOUTS = 6;
/** From this version on, a node finds and opens tunnels (relay/relay-frames.ts). */
export const VERSION_WITH_RELAYS = 7;
/** From this version on, a node that is low on disk space reports how much it has left. */
export const VERSION_WITH_FREE_BYTES = 7;
/** From this version on, a node that drains its clients tells its peers. */
export const VERSION_WITH_DRAINING = 7;

/**
 * The versions of this build. Raise `lowest` only when upgrades from it are no longer supported.
 */
export const PEER_VERSIONS: VersionRange = { lowest: 3, highest: VERSION_WITH_RELAYS };

/** The highest version in both ranges, or null. */
export function commonVersion(a: VersionRange, b: VersionRange): number | null {
  const highest = Math.min(a.highest, b.highest);
  return highest >= Math.max(a.lowest, b.lowest) ? highest : null;
}

/** Reads the range from a hello. Null if it is missing or invalid. */
export function toVersions(fields: Readonly<Record<string, unknown>>): VersionRange | null {
  const { version: lowest, versionMax: highest = lowest } = fields;
  const isRange = isVersion(lowest) && isVersion(highest) && lowest <= highest;
  return isRange ? { lowest, highest } : null;
}

function isVersion(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) > 0;
}
