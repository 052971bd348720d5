/**
 * The coordinators of one internal topic on one shard, one per partition. Connects each runtime to
 * its partition's log and leadership, schedules loading in steps so that a long log does not block
 * the event loop, and reports what cannot be served. Shard thread.
 */
import { LograftError } from '../base/errors.js';
import { type PartitionKey, formatPartitionKey } from '../base/partition-key.js';
import type { MonotonicMs } from '../base/units.js';
import type { Logger } from '../observability/logger.js';
import type { Partition } from '../partition/partition.js';
import type { CoordinatorLog } from './coordinator-log.js';
import { LOAD_RETRY_MS } from './limits.js';
import { coordinatorLogOf, type LogAccess, routeMarkers } from './partition-adapter.js';
import type { CoordinatorRuntime } from './runtime.js';
import type { CoordinatorFault, Supervision } from './supervision.js';
import type { CoordinatorSupervisor } from './supervisor.js';
import type { CoordinatorClock } from './timers.js';

/** How often a load looks whether the end of the log has committed. */
const COMMIT_POLL_MS = 10;
/** A load that has been unable to read on for this long counts as failed. */
const LOAD_WAIT_MS_MAX = 30_000;
/** If no replica can load, the leadership goes round at intervals that double up to this. */
const TRANSFER_DELAY_MS_MAX = 60_000;

export type HostOptions = LogAccess & {
  readonly clock: CoordinatorClock;
  readonly logger: Logger;
  readonly supervisor: CoordinatorSupervisor;
  /** Schedules the next load step after pending I/O. */
  readonly later: (run: () => void) => void;
};

/** The request API of a state machine, with the runtime behind it. */
type Coordinator = {
  readonly runtime: Omit<CoordinatorRuntime<unknown, never>, 'machine' | 'active' | 'run'> & {
    readonly active: unknown;
  };
  /** The parts that are out of service while the rest is served. */
  suspended?(): readonly Pick<CoordinatorFault, 'what' | 'reason'>[];
};

type MachineOf<C extends Coordinator> = NonNullable<C['runtime']['active']>;

export type CoordinatorDefinition<C> = {
  /** For log messages, such as "group coordinator". */
  readonly name: string;
  readonly topic: string;
  readonly create: (log: CoordinatorLog, key: PartitionKey) => C;
};

type Hosted<C> = {
  readonly coordinator: C;
  readonly partition: Partition;
  isLoadScheduled: boolean;
  retryAtMs: MonotonicMs;
  /** Since when the load has been waiting for the log. */
  waitsSinceMs: MonotonicMs;
  /** Why the last load on this node failed. It outlives the leadership, until a load succeeds. */
  failure: { readonly reason: string; readonly delayMs: number } | null;
  /** When a leader that cannot load transfers its leadership. */
  transferAtMs: MonotonicMs;
};

export class CoordinatorHost<C extends Coordinator> {
  readonly #definition: CoordinatorDefinition<C>;
  readonly #options: HostOptions;
  readonly #hosted = new Map<string, Hosted<C>>();

  constructor(definition: CoordinatorDefinition<C>, options: HostOptions) {
    this.#definition = definition;
    this.#options = options;
  }

  /** Call when any partition of the shard closes or changes its role, epoch or serving state. */
  leadershipChanged(partition: Partition): void {
    if (partition.topic !== this.#definition.topic) return;
    const key = formatPartitionKey(partition.group);
    let hosted = this.#hosted.get(key);
    if (partition.failure !== null || !partition.replica.isServing) {
      hosted?.coordinator.runtime.onNotLeader();
      if (partition.failure !== null) this.#hosted.delete(key);
      return;
    }
    if (hosted === undefined) {
      const log = coordinatorLogOf(partition, this.#options);
      const coordinator = this.#definition.create(log, partition.group);
      routeMarkers(partition, (marker, done) => coordinator.runtime.writeMarker(marker, done));
      coordinator.runtime.supervision = this.#supervisionOf(partition);
      const times = { retryAtMs: 0, waitsSinceMs: Infinity, transferAtMs: 0 };
      hosted = { coordinator, partition, isLoadScheduled: false, failure: null, ...times };
      this.#hosted.set(key, hosted);
    }
    if (hosted.coordinator.runtime.state === 'inactive') {
      hosted.waitsSinceMs = Infinity;
      hosted.transferAtMs = this.#options.clock.monotonicMs() + (hosted.failure?.delayMs ?? 0);
    }
    hosted.coordinator.runtime.onLeader(partition.replica.leaderEpoch);
    this.#scheduleLoad(hosted);
  }

  /** The partition's coordinator, possibly still loading. Undefined unless this node leads it. */
  find(key: PartitionKey): C | undefined {
    const coordinator = this.#hosted.get(formatPartitionKey(key))?.coordinator;
    return coordinator?.runtime.state === 'inactive' ? undefined : coordinator;
  }

  /**
   * Runs a request on the partition's state machine. The response is `unavailable` if that is not
   * active or throws, so it must leave the outcome open.
   */
  serve<Response, Result>(
    key: PartitionKey,
    respond: (response: Response) => void,
    unavailable: NoInfer<Response>,
    request: (machine: MachineOf<C>, respond: (response: Response) => void) => Result,
  ): Result | undefined {
    const runtime = this.find(key)?.runtime;
    const machine = (runtime?.active ?? null) as MachineOf<C> | null;
    if (runtime === undefined || machine === null) return void respond(unavailable);
    return runtime.serve(respond, unavailable, (done) => request(machine, done));
  }

  /** Includes inactive coordinators. */
  coordinators(): C[] {
    return Array.from(this.#hosted.values(), ({ coordinator }) => coordinator);
  }

  tick(nowMs: MonotonicMs): void {
    const faults: CoordinatorFault[] = [];
    for (const hosted of this.#hosted.values()) {
      const { runtime } = hosted.coordinator;
      runtime.tick(nowMs);
      if (runtime.state === 'loading' && nowMs >= hosted.retryAtMs) this.#scheduleLoad(hosted);
      this.#addFaults(hosted, faults);
    }
    this.#options.supervisor.setFaults(this.#definition.topic, faults);
  }

  /** Stops the coordinators, and with them their timers and retries. */
  close(): void {
    for (const { runtime } of this.coordinators()) runtime.onNotLeader();
  }

  #supervisionOf({ topic, group: { partition } }: Partition): Supervision {
    const { verifyIntervalMs, reportError, onRepair } = this.#options.supervisor.options;
    return {
      verifyIntervalMs,
      onError: (error, subscription) => {
        const domain = subscription === undefined ? 'state-machine' : 'subscription';
        reportError(domain, error, { topic, partition, ...subscription });
      },
      onRepaired: (count) => {
        const detail = `${count} conflicting records were resolved`;
        onRepair({ what: 'coordinator', topic, partition, detail });
      },
    };
  }

  #addFaults({ coordinator, partition, failure }: Hosted<C>, faults: CoordinatorFault[]): void {
    if (coordinator.runtime.state === 'inactive') return;
    const where = { topic: partition.topic, partition: partition.group.partition };
    if (failure !== null) {
      const what = this.#definition.name;
      faults.push({ kind: 'cannot-load', ...where, what, reason: failure.reason });
    }
    for (const part of coordinator.suspended?.() ?? []) {
      faults.push({ kind: 'suspended', ...where, ...part });
    }
  }

  #scheduleLoad(hosted: Hosted<C>, afterMs = 0): void {
    if (hosted.isLoadScheduled) return;
    hosted.isLoadScheduled = true;
    const step = (): void => {
      hosted.isLoadScheduled = false;
      try {
        this.#load(hosted);
      } catch (error) {
        if (!(error instanceof LograftError)) hosted.coordinator.runtime.supervision.onError(error);
        this.#onLoadFailed(hosted, error instanceof Error ? error.message : String(error));
      }
    };
    if (afterMs === 0) this.#options.later(step);
    else this.#options.clock.after(afterMs, step);
  }

  #load(hosted: Hosted<C>): void {
    const { runtime } = hosted.coordinator;
    const isOver = runtime.loadSome();
    const nowMs = this.#options.clock.monotonicMs();
    hosted.waitsSinceMs = runtime.isAwaitingLog ? Math.min(hosted.waitsSinceMs, nowMs) : Infinity;
    if (runtime.state === 'active') hosted.failure = null;
    if (nowMs - hosted.waitsSinceMs > LOAD_WAIT_MS_MAX) {
      this.#onLoadFailed(hosted, 'the end of its log does not commit, or cannot be read');
    } else if (runtime.isAwaitingLog) {
      this.#scheduleLoad(hosted, COMMIT_POLL_MS);
    } else if (!isOver) {
      this.#scheduleLoad(hosted);
    }
  }

  /** Another replica may have an intact copy of the log. */
  #onLoadFailed(hosted: Hosted<C>, reason: string): void {
    const { logger, clock } = this.#options;
    const { topic, group, replica } = hosted.partition;
    const nowMs = clock.monotonicMs();
    let delayMs = hosted.failure?.delayMs ?? 0;
    if (nowMs >= hosted.transferAtMs) {
      const fields = { topic, partition: group.partition, reason };
      logger.error(fields, `${this.#definition.name} cannot load`);
      delayMs = Math.min(Math.max(LOAD_RETRY_MS, 2 * delayMs), TRANSFER_DELAY_MS_MAX);
      hosted.transferAtMs = nowMs + delayMs;
      replica.transferLeadership();
    }
    hosted.failure = { reason, delayMs };
    hosted.retryAtMs = nowMs + LOAD_RETRY_MS;
  }
}
