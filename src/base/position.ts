/**
 * Positions in a replicated log. A log holds record batches, which take offsets, and control
 * entries (epoch start, log start, voters), which do not. A position is the boundary before an
 * entry:
 *
 *     entries   control  batch(3)  batch(2)  control  batch(1)
 *     position  (0,0)    (0,1)     (3,1)     (5,1)    (5,2)     (6,2) = log end
 *
 * Each entry increases exactly one coordinate. Only one leader appends in an epoch, so (epoch,
 * position) uniquely identifies a log prefix (R11).
 */
import type { LeaderEpoch, Offset } from './units.js';

export type Position = {
  /** Next offset to assign here. */
  readonly offset: Offset;
  /** The number of control entries since the partition was created. The key is persisted. */
  readonly marks: number;
};

/** An epoch and the position of its epoch-start entry. */
export type EpochEntry = { readonly epoch: LeaderEpoch; readonly start: Position };

/** The very beginning of a log. */
export const ORIGIN: Position = Object.freeze({ offset: 0, marks: 0 });

/** Negative if `a` is before `b`, zero if they are equal, otherwise positive. */
export function comparePositions(a: Position, b: Position): number {
  return a.offset - b.offset || a.marks - b.marks;
}

export function minPosition(a: Position, b: Position): Position {
  return comparePositions(a, b) <= 0 ? a : b;
}

export function maxPosition(a: Position, b: Position): Position {
  return comparePositions(a, b) >= 0 ? a : b;
}

export function isSamePosition(a: Position, b: Position): boolean {
  return a.offset === b.offset && a.marks === b.marks;
}

export function formatPosition(p: Position): string {
  return `${p.offset}+${p.marks}`;
}
