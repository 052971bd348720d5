/**
 * Every kind of fault, by name, and the plan of a run. A new family adds its kinds to KINDS and is
 * part of `--faults all` from then on, unless it says otherwise.
 */
import type { Prng } from '#src/base/prng.js';
import { clock } from './clock.js';
import { kill, killAll, killTwo } from './crash.js';
import { eio, short, slowdisk, torn } from './disk-errors.js';
import { enospc } from './disk-full.js';
import { lowdisk } from './disk-low.js';
import { powercut, powercutAll, powercutTwo } from './disk-power.js';
import { bitflip } from './disk-corruption.js';
import type { Fault, FaultKind } from './fault.js';
import { fd } from './fd.js';
import { move } from './move.js';
import { cut, cutlink, oneway, partial } from './network.js';
import { pause, pauseAll, pauseTwo } from './pause.js';
import { delay, midFrame } from './proxy.js';
import { restart } from './restart.js';
import { upgrade } from './upgrade.js';
import { wipe } from './wipe.js';

/** In the order in which they prepare a cluster: addresses first, then what stands in between. */
export const KINDS: readonly FaultKind[] = [
  kill,
  killTwo,
  killAll,
  restart,
  upgrade,
  wipe,
  move,
  pause,
  pauseTwo,
  pauseAll,
  cut,
  oneway,
  partial,
  cutlink,
  delay,
  midFrame,
  powercut,
  powercutTwo,
  powercutAll,
  enospc,
  lowdisk,
  eio,
  short,
  torn,
  slowdisk,
  bitflip,
  clock,
  fd,
];

export const KIND_NAMES: readonly string[] = KINDS.map(({ kind }) => kind);

/** What `all` means for topics of that durability. */
export function allKinds(isCached: boolean): FaultKind[] {
  return KINDS.filter((kind) => kind.isForItself !== true && !isTooMuch(kind, isCached));
}

function isTooMuch({ isForSynced = false }: FaultKind, isCached: boolean): boolean {
  return isCached && isForSynced;
}

export function kindsNamed(names: readonly string[]): FaultKind[] {
  return KINDS.filter(({ kind }) => names.includes(kind));
}

export type Choice = {
  readonly kinds: readonly FaultKind[];
  /** `kind: reason` of those that can not run here. */
  readonly missing: readonly string[];
};

/** Those of `kinds` that can run on this machine, with topics of that durability. */
export function choose(kinds: readonly FaultKind[], isCached: boolean): Choice {
  const reasonOf = (kind: FaultKind): string | null =>
    isTooMuch(kind, isCached) ? 'cached topics may lose what it takes' : kind.availability();
  const reasons = kinds.map((kind) => ({ kind, reason: reasonOf(kind) }));
  return {
    kinds: reasons.flatMap(({ kind, reason }) => (reason === null ? [kind] : [])),
    missing: reasons.flatMap(({ kind: { kind }, reason }) =>
      reason === null ? [] : [`${kind}: ${reason}`],
    ),
  };
}

/**
 * One fault a round. Each kind comes once before any comes twice, so that a run as long as its list
 * has shown them all. Follow-ups that are still due come after the last round.
 */
export function planFaults(
  random: Prng,
  rounds: number,
  kinds: readonly FaultKind[],
  nodeIds: readonly number[],
): readonly Fault[] {
  let left: FaultKind[] = [];
  const due = new Set<FaultKind>();
  const plan = Array.from({ length: rounds }, () => {
    if (left.length === 0) left = [...kinds];
    const [kind] = left.splice(random.int(0, left.length), 1) as [FaultKind];
    due.delete(kind);
    if (kind.followUp !== undefined) due.add(kind.followUp);
    return kind.plan(random, nodeIds);
  });
  return [...plan, ...[...due].map((kind) => kind.plan(random, nodeIds))];
}
