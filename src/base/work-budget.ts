/**
 * Work is counted in steps rather than time, so that results do not depend on load. A step is one
 * scanned row or one character through an automaton: 5 to 10 ns.
 */

/** The steps that may still be done. Work that cannot be divided takes it below zero. */
export type WorkBudget = { left: number };

/** What one task does before the event loop runs: a few milliseconds. */
export const TURN_STEPS = 400_000;

/** Copying, comparing and decoding are native, and handle this many bytes per step. */
export const BYTES_PER_STEP = 16;
