/** D11: the reference model of scheduled messages. It sees only what their target has committed. */
import { isDeepStrictEqual } from 'node:util';
import { iterateRecords, type LogRecord } from '#src/records/records.js';
import { WALL_START_MS } from '../../node-clock.js';
import { Violation, type World } from '../../world.js';
import { CommitTracker } from '../commit-tracker.js';
import { SCHEDULED_TARGET } from './delivery-plan.js';
import { SKEW_MS } from './message-history.js';

export type Scheduled = {
  /** Also its value. */
  readonly serial: number;
  readonly partition: number;
  readonly key: string | null;
  readonly dueAtMs: number;
  /** How many messages had been sent when it was confirmed, or Infinity. */
  sentBeforeConfirmation: number;
  isStored: boolean;
};

export class ScheduledModel {
  /** By serial number. */
  readonly sent: Scheduled[] = [];
  /** By partition of the target. */
  readonly commits: readonly CommitTracker[];
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
    this.commits = Array.from({ length: SCHEDULED_TARGET.partitions }, (_, partition) => {
      return new CommitTracker(`${SCHEDULED_TARGET.name}-${partition}`, (batch) => {
        for (const record of iterateRecords(batch, 0)) this.#onCommit(partition, record);
      });
    });
  }

  whyIncomplete(): string | undefined {
    const lost = this.sent.find((it) => it.sentBeforeConfirmation < Infinity && !it.isStored);
    return lost && `scheduled message ${lost.serial} is confirmed, but does not arrive`;
  }

  #onCommit(partition: number, { offset, key, value, headers, timestamp }: LogRecord): void {
    const message = this.sent[Number(Buffer.from(value ?? []).toString())];
    if (message === undefined) throw new Violation('K2', `no client scheduled record ${offset}`);
    const { serial, dueAtMs } = message;
    const forbid = (isViolated: boolean, what: string): void => {
      if (isViolated) throw new Violation('D11', `scheduled message ${serial} ${what}`);
    };
    this.#world.note(`log scheduled-${partition}@${offset} message ${serial}`);
    this.#world.branch('scheduled-moved');
    forbid(message.isStored, 'arrives twice');
    const actual = [partition, key && Buffer.from(key).toString(), headers.length];
    forbid(!isDeepStrictEqual(actual, [message.partition, message.key, 0]), 'has changed');
    forbid(WALL_START_MS + this.#world.nowMs + SKEW_MS < dueAtMs, 'arrives before it is due');
    forbid(timestamp + 2 * SKEW_MS < dueAtMs, 'has an old timestamp');
    message.isStored = true;
    const overtaken = this.sent.find(
      (other) =>
        !other.isStored &&
        other.partition === partition &&
        other.sentBeforeConfirmation <= serial &&
        other.dueAtMs <= dueAtMs,
    );
    forbid(overtaken !== undefined, `overtakes message ${overtaken?.serial}`);
  }
}
