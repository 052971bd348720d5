/**
 * The coordinators of one internal topic on one shard, one per partition. Connects each runtime to
 * its partition's log and leadership, and schedules loading in steps so that a long log does not
 * block the event loop. Shard thread.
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
import type { CoordinatorClock } from './timers.js';

export type HostOptions = LogAccess & {
  readonly clock: CoordinatorClock;
  readonly logger: Logger;
  /** Schedules the next load step after pending I/O. */
  readonly later: (run: () => void) => void;
};

/** The request API of a state machine, with the runtime behind it. */
type Coordinator = { readonly runtime: Omit<CoordinatorRuntime<unknown, never>, 'machine'> };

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
      hosted = { coordinator, partition, isLoadScheduled: false, retryAtMs: 0 };
      this.#hosted.set(key, hosted);
    }
    hosted.coordinator.runtime.onLeader(partition.replica.leaderEpoch);
    this.#scheduleLoad(hosted);
  }

  /** The partition's coordinator, possibly still loading. Undefined unless this node leads it. */
  find(key: PartitionKey): C | undefined {
    const coordinator = this.#hosted.get(formatPartitionKey(key))?.coordinator;
    return coordinator?.runtime.state === 'inactive' ? undefined : coordinator;
  }

  /** Includes inactive coordinators. */
  coordinators(): C[] {
    return Array.from(this.#hosted.values(), ({ coordinator }) => coordinator);
  }

  tick(nowMs: MonotonicMs): void {
    for (const hosted of this.#hosted.values()) {
      const { runtime } = hosted.coordinator;
      runtime.tick(nowMs);
      if (runtime.state === 'loading' && nowMs >= hosted.retryAtMs) this.#scheduleLoad(hosted);
    }
  }

  /** Stops the coordinators, and with them their timers and retries. */
  close(): void {
    for (const { runtime } of this.coordinators()) runtime.onNotLeader();
  }

  #scheduleLoad(hosted: Hosted<C>): void {
    if (hosted.isLoadScheduled) return;
    hosted.isLoadScheduled = true;
    this.#options.later(() => {
      hosted.isLoadScheduled = false;
      try {
        if (!hosted.coordinator.runtime.loadSome()) this.#scheduleLoad(hosted);
      } catch (error) {
        if (!(error instanceof LograftError)) throw error;
        this.#onLoadFailed(hosted, error);
      }
    });
  }

  /** Another replica may have an intact copy of the log. */
  #onLoadFailed(hosted: Hosted<C>, error: LograftError): void {
    const { logger, clock } = this.#options;
    logger.error({ reason: error.message }, `${this.#definition.name} cannot load`);
    hosted.retryAtMs = clock.monotonicMs() + LOAD_RETRY_MS;
    hosted.partition.replica.transferLeadership();
  }
}
