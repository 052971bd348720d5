/** What a half-message coordinator needs from its node, and what its parts share. */
import type { StateMachineContext } from '../../coordinator/state-machine.js';
import type { CoordinatorClock } from '../../coordinator/timers.js';
import type { CommitLimits } from '../atomic/limits.js';
import type { CallDispatcher } from '../dispatcher-calls.js';
import type { ReadMessages } from '../moves/move-environment.js';
import type { Mover, Requester } from '../moves/mover-port.js';
import type { HalfBodies } from './half-bodies.js';
import type { HalfState } from './half-calls.js';
import type { HalfChange } from './half-records.js';
import type { HalfStore } from './half-store.js';
import type { HalfLimits } from './limits.js';

export type HalfEnvironment = {
  readonly clock: CoordinatorClock;
  readonly limits: HalfLimits;
  readonly commitLimits: CommitLimits;
  readonly callDispatcher: CallDispatcher;
  readonly counts: Record<HalfState | 'checks', number>;
  readonly createMover: (read: ReadMessages) => Mover;
  readonly mayWrite: (requester: Requester, topic: string) => boolean;
};

export type HalfParts = HalfEnvironment & {
  readonly context: StateMachineContext<HalfChange>;
  readonly store: HalfStore;
  readonly bodies: HalfBodies;
};
