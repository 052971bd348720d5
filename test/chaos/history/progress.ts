/**
 * How far each activity of the workloads has come, for the liveness checks. An operation has
 * reached the start of its latest success. A backlog has reached the time before which everything
 * confirmed is delivered. Pure; times are wall-clock times, which the JVMs share.
 */

export type Activity = {
  readonly name: string;
  readonly kind: 'operation' | 'backlog';
  /** What it must do while all disks are low. */
  readonly onLowDisk: 'stops' | 'continues' | 'either';
  readonly reachedMs: () => number;
};

export class Progress {
  readonly #activities: Activity[] = [];

  add(activity: Activity): void {
    this.#activities.push(activity);
  }

  /** Call the result after each success, with the time at which that operation began. */
  operation(name: string, onLowDisk: Activity['onLowDisk']): (startMs: number) => void {
    let reachedMs = -Infinity;
    this.add({ name, kind: 'operation', onLowDisk, reachedMs: () => reachedMs });
    return (startMs) => {
      reachedMs = Math.max(reachedMs, startMs);
    };
  }

  /** The names of the matching activities that have not reached `ms`. */
  behind(ms: number, filter: Partial<Pick<Activity, 'kind' | 'onLowDisk'>>): string[] {
    return this.#activities
      .filter(({ kind }) => kind === (filter.kind ?? kind))
      .filter(({ onLowDisk }) => onLowDisk === (filter.onLowDisk ?? onLowDisk))
      .filter(({ reachedMs }) => reachedMs() < ms)
      .map(({ name }) => name);
  }

  /** The names of the activities that low disk stops, and that have reached `ms`. */
  notStoppedAt(ms: number): string[] {
    return this.#activities
      .filter(({ onLowDisk, reachedMs }) => onLowDisk === 'stops' && reachedMs() >= ms)
      .map(({ name }) => name);
  }
}
