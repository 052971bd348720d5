/** The services that a coordinator provides to each group. */
import type { Deadlines } from '../base/deadlines.js';
import type { GroupMetadata } from './group-records.js';
import type { GroupError, GroupSettings } from './group-types.js';

export type StoreDone = (error: GroupError | null) => void;

export type GroupEnvironment = {
  readonly settings: GroupSettings;
  readonly deadlines: Deadlines;
  /** Coordinator time in ms. Only differences are meaningful. */
  now(): number;
  /** For timestamps in records. */
  wallMs(): number;
  /** Writes the group's record. Calls `done` once, with null after the commit. */
  store(groupId: string, value: GroupMetadata, done: StoreDone | null): void;
  /** Confirms the coordinator's leadership with a quorum. `done` may run synchronously. */
  confirm(done: (isCoordinator: boolean) => void): void;
  /** The group has neither members nor pending members, and may be dropped. */
  onUnused(groupId: string): void;
};
