/**
 * One shard thread as the owner of MQTT connections. It has a queue of calls per coordinator, and
 * one timer for all sessions, with which it stores lazy progress and notices lost connections.
 */
import type { TimerClock } from '../../base/clock.js';
import { MQTT_SESSIONS_TOPIC } from '../../base/partition-key.js';
import { pinnedId } from '../../base/pinned-id.js';
import type { TopicId } from '../../base/units.js';
import { partitionFor } from '../../coordinator/partition-for.js';
import { SESSION_BATCH_BYTES_MAX, SESSION_PARTITIONS } from '../../delivery/mqtt/limits.js';
import {
  SESSION_METHOD,
  type SessionCall,
  type SessionRef,
  type SessionRequest,
  type SessionResult,
  type SessionUpdate,
  TAKEOVER_METHOD,
} from '../../delivery/mqtt/session-calls.js';
import { callBytes } from '../../delivery/mqtt/session-sizes.js';
import type { ShardBackend } from '../backend.js';
import { CoordinatorQueue, type QueuedCall } from '../coordinator-queue.js';
import { ownProcess } from '../delivery/own-process.js';
import { ensureCoordinatorTopic } from '../internal-topics.js';
import { perThread } from '../per-thread.js';
import { tasksOf } from '../tasks.js';
import { EarlierWills } from './earlier-wills.js';
import type { EndReason } from './session-types.js';

const TICK_MS = 250;
const VERIFY_TICKS = 8;
const CHECKPOINT_TICKS = 120;
const TAKEOVER_MS_MAX = 1_000;
/** Further takeovers are forced at once, which leaves RPC calls for other work. */
const TAKEOVERS_MAX = 256;
const CLOSE_WAIT_MS = 15_000;

export type HeldSession = {
  readonly ref: SessionRef;
  save(done: null): void;
  checkpoint(): void;
  /** Resolves once its disconnect is stored. */
  end(reason: EndReason): Promise<void>;
};

type Coordinator = {
  readonly queue: CoordinatorQueue<SessionCall, SessionResult, SessionRequest>;
  /** By epoch, from the result of the connect to that of the disconnect. */
  readonly held: Map<number, HeldSession>;
  readonly earlierWills: EarlierWills;
  isVerifying: boolean;
};

export const sessionOwnerOf = perThread((backend: ShardBackend) => new SessionOwner(backend));

export class SessionOwner {
  readonly ownerId: TopicId;
  readonly clock: TimerClock;
  readonly #backend: ShardBackend;
  readonly #coordinators: readonly Coordinator[];
  readonly #unsaved = new Set<HeldSession>();
  #lastConnectionId = 0;
  #takeoverCount = 0;
  #ticks = 0;
  #isTicking = false;

  constructor(backend: ShardBackend) {
    this.#backend = backend;
    this.clock = backend.clock;
    this.ownerId = pinnedId(backend.nodeId, (key) => backend.isOnThisShard(key));
    this.#coordinators = Array.from({ length: SESSION_PARTITIONS }, (_, partition) => {
      const queue = this.#makeQueue(partition);
      const earlierWills = new EarlierWills(this.clock, queue);
      return { queue, earlierWills, held: new Map(), isVerifying: false };
    });
  }

  nextConnectionId(): number {
    return ++this.#lastConnectionId;
  }

  add(clientId: string, call: QueuedCall<SessionCall, SessionResult>): void {
    this.#coordinatorOf(clientId).queue.add(call);
  }

  /** Call while the result of the connect is handled, so that no verification comes between. */
  hold(session: HeldSession): void {
    const { clientId, sessionEpoch } = session.ref;
    this.#coordinatorOf(clientId).held.set(sessionEpoch, session);
    if (!this.#isTicking) this.#scheduleTick();
  }

  /** It is retried until it is stored, but the result does not wait for ever. */
  disconnect(ref: SessionRef, update: SessionUpdate): Promise<void> {
    const { queue, held } = this.#coordinatorOf(ref.clientId);
    return new Promise((resolve) => {
      const cancelTimer = this.clock.after(CLOSE_WAIT_MS, resolve);
      const done = (): void => {
        held.delete(ref.sessionEpoch);
        cancelTimer();
        resolve();
      };
      queue.add({ build: () => ({ ...update, ...ref }), done });
    });
  }

  waitForEarlierWills(ref: SessionRef): Promise<void> {
    return this.#coordinatorOf(ref.clientId).earlierWills.wait(ref);
  }

  saveLazily(session: HeldSession): void {
    this.#unsaved.add(session);
  }

  /** Lets the old owner store its progress, which avoids repeats. Fencing does not need this. */
  requestTakeover(ownerId: TopicId, request: SessionRef, done: () => void): void {
    if (this.#takeoverCount >= TAKEOVERS_MAX) return done();
    this.#takeoverCount++;
    let isDone = false;
    const finish = (): void => {
      if (isDone) return;
      isDone = true;
      cancelTimer();
      this.#takeoverCount--;
      done();
    };
    // The timeout of a call does not apply within a node.
    const cancelTimer = this.clock.after(TAKEOVER_MS_MAX, finish);
    const call = { key: { topicId: ownerId, partition: 0 }, request, timeoutMs: TAKEOVER_MS_MAX };
    this.#backend.rpc.call(TAKEOVER_METHOD, call, finish);
  }

  async serveTakeover({ clientId, sessionEpoch }: SessionRef): Promise<void> {
    await this.#coordinatorOf(clientId).held.get(sessionEpoch)?.end('taken-over');
  }

  #coordinatorOf(clientId: string): Coordinator {
    return this.#coordinators[partitionFor(clientId, SESSION_PARTITIONS)] as Coordinator;
  }

  #makeQueue(partition: number): Coordinator['queue'] {
    const { ownerId } = this;
    const backend = this.#backend;
    const layout = { partitions: SESSION_PARTITIONS, batchBytesMax: SESSION_BATCH_BYTES_MAX };
    return new CoordinatorQueue(backend, {
      method: SESSION_METHOD,
      locate: () => ensureCoordinatorTopic(backend, MQTT_SESSIONS_TOPIC, layout, partition),
      bytesOf: callBytes,
      requestOf: (calls, sequence) => {
        const process = ownProcess(backend);
        return process && { ownerId, process, sequence, calls };
      },
    });
  }

  #scheduleTick(): void {
    this.#isTicking = true;
    this.clock.wake(TICK_MS, () => this.#tick());
  }

  #tick(): void {
    this.#ticks++;
    for (const coordinator of this.#coordinators) {
      const { held, isVerifying } = coordinator;
      const isDue = this.#ticks % VERIFY_TICKS === 0;
      if (isDue && held.size > 0 && !isVerifying) this.#verify(coordinator, false);
      if (this.#ticks % CHECKPOINT_TICKS !== 0) continue;
      for (const session of held.values()) session.checkpoint();
    }
    for (const session of this.#unsaved) session.save(null);
    this.#unsaved.clear();
    this.#isTicking = false;
    if (this.#coordinators.some(({ held }) => held.size > 0)) this.#scheduleTick();
  }

  /** Without a coordinator, the connections may be replaced unnoticed, so they end. */
  #verify(coordinator: Coordinator, isListing: boolean): void {
    const { queue, held } = coordinator;
    coordinator.isVerifying = true;
    queue.add({
      build: () => ({ kind: 'verify', isListing }),
      done: (result) => {
        coordinator.isVerifying = false;
        if (result.kind !== 'verified') return;
        if (result.epochs === null) {
          if (result.count !== held.size) this.#verify(coordinator, true);
          return;
        }
        const epochs = new Set(result.epochs);
        for (const [epoch, session] of held)
          if (!epochs.has(epoch)) tasksOf(this.#backend).watch(session.end('lost'));
      },
      onTimeout: () => {
        coordinator.isVerifying = false;
        for (const session of held.values())
          tasksOf(this.#backend).watch(session.end('unavailable'));
      },
    });
  }
}
