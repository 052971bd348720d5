/**
 * Collects the events of one traced subscription partition between two writes of its state. The
 * dispatcher passes them on once that write is committed. Pure.
 */
import type { LeaderEpoch, Offset, WallMs } from '../../base/units.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Lane } from '../message-source.js';
import type { MovePlan } from '../moves/mover-port.js';
import type { TraceEvent, TraceEventKind } from '../../base/trace-types.js';

const DETAIL_CHARS_MAX = 256;

type Range = { readonly baseOffset: Offset; readonly count: number };

type Details = {
  readonly consumer?: TraceEvent['consumer'] | undefined;
  readonly reason?: string | undefined;
  readonly detail?: string | null | undefined;
  readonly untilMs?: WallMs | null | undefined;
  /** Names the targets of a move. */
  readonly plan?: MovePlan | undefined;
  /** The event applies only to the messages that these lanes had not taken. */
  readonly lanes?: readonly Lane[] | undefined;
};

/** The same event for consecutive messages. */
export type TraceNote = Range &
  Details & { readonly kind: TraceEventKind; readonly attempt: number };

export type CommittedNotes = PartitionKey & {
  readonly subscription: string;
  /** Of the state partition. */
  readonly leaderEpoch: LeaderEpoch;
  readonly timestamp: WallMs;
  readonly notes: readonly TraceNote[];
};

export class TraceNotes {
  #notes: TraceNote[] = [];

  /** A part without a status has had no delivery. */
  add(
    kind: TraceEventKind,
    part: Range & { readonly status?: { readonly attempts: number } },
    details: Details = {},
  ): void {
    const { baseOffset, count, status } = part;
    if (count <= 0) return;
    const detail = details.detail?.slice(0, DETAIL_CHARS_MAX);
    const attempt = status?.attempts ?? 0;
    this.#notes.push({ baseOffset, count, kind, attempt, ...details, detail });
  }

  take(): TraceNote[] {
    const notes = this.#notes;
    this.#notes = [];
    return notes;
  }
}
