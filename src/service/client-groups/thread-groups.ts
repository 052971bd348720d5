/** What the sessions of one thread share in order to use client groups. It checks no ACLs. */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs } from '../../base/units.js';
import { randomUuid } from '../../base/uuid.js';
import { FEATURE_LEVEL_FENCED_UNLOCKS } from '../../control/image/records.js';
import {
  type ClientCall,
  type ClientMember,
  type GroupQueue,
  isSameMember,
  memberBytes,
  type WithdrawLockCall,
} from '../../groups/client/client-calls.js';
import { LOCK_MS, MEMBERS_MAX } from '../../groups/client/limits.js';
import type { Backend } from '../backend.js';
import { perThread } from '../per-thread.js';
import { CoordinatorClient, groupRefusal, ignoreFailure, timedOut } from './coordinator-client.js';
import {
  CALL_MS,
  LOCK_RESPONSE_MS,
  REGISTRATION_BYTES_MAX,
  THREAD_BYTES_MAX,
  THREAD_GROUPS_MAX,
  WITHDRAW_DELAY_MS,
  WITHDRAWALS_MAX,
} from './limits.js';
import { OffsetWriter } from './offset-writer.js';
import { type LocalMember, Registration, type Source } from './registration.js';

export const threadGroupsOf = perThread((backend: Backend) => new ThreadGroups(backend));

export class ThreadGroups {
  readonly coordinators: CoordinatorClient;
  readonly offsets: OffsetWriter;
  readonly #backend: Backend;
  readonly #source: Source;
  readonly #registrations = new Map<string, Registration>();
  /** By group. Each resolves when all its lock and unlock calls so far are over. */
  readonly #lockCalls = new Map<string, Promise<unknown>>();
  #lockCallCount = 0;
  #withdrawals = 0;

  constructor(backend: Backend) {
    const { clock } = backend;
    const coordinators = new CoordinatorClient(backend);
    this.#backend = backend;
    this.coordinators = coordinators;
    this.offsets = new OffsetWriter(clock, coordinators);
    this.#source = { sourceId: randomUuid(), clock, coordinators, serial: 0, bytes: 0 };
  }

  deadline(): MonotonicMs {
    return this.#source.clock.monotonicMs() + CALL_MS;
  }

  clientOf(groupId: string, connectionId: string): string | null {
    return this.#registrations.get(groupId)?.clientOf(connectionId) ?? null;
  }

  /** @throws LograftError INVALID_REQUEST at a limit, as does `update` */
  join(groupId: string, local: LocalMember, first: ClientMember) {
    const known = this.#registrations.get(groupId);
    if (known === undefined && this.#registrations.size >= THREAD_GROUPS_MAX) {
      throw groupRefusal(groupId, `exceeds the limit of ${THREAD_GROUPS_MAX} groups per shard`);
    }
    if ((known?.size ?? 0) >= MEMBERS_MAX) {
      throw groupRefusal(groupId, `has reached the limit of ${MEMBERS_MAX} members`);
    }
    const registration =
      known ?? new Registration(this.#source, groupId, () => this.#registrations.delete(groupId));
    this.#checkGrowth(groupId, registration, memberBytes(first));
    this.#registrations.set(groupId, registration);
    let member = first;
    let left: Promise<void> | null = null;
    return {
      ready: registration.set(local, member),
      update: (next: ClientMember): void => {
        if (left !== null || isSameMember(member, next)) return;
        this.#checkGrowth(groupId, registration, memberBytes(next) - memberBytes(member));
        member = next;
        this.coordinators.tasks.watch(registration.set(local, member));
      },
      leave: (): Promise<void> => {
        local.listener = null;
        // The other members take over the queues at once, and read these offsets.
        left ??= this.offsets
          .flush(groupId, this.deadline())
          .catch(ignoreFailure)
          .then(() => registration.set(local, null));
        return left;
      },
    };
  }

  /**
   * A client does not unlock a queue whose grant came after its timeout, and the queue would stay
   * idle until that lock expires. So a late call fails, and is withdrawn.
   */
  lock(groupId: string, clientId: string, queues: readonly GroupQueue[]): Promise<GroupQueue[]> {
    const { clock, sourceId } = this.#source;
    const to = { deadlineMs: this.deadline() };
    const dueMs = clock.monotonicMs() + LOCK_RESPONSE_MS;
    const callId = `${sourceId}:${++this.#lockCallCount}`;
    const canWithdraw = this.#backend.image().featureLevel >= FEATURE_LEVEL_FENCED_UNLOCKS;
    const call = { kind: 'lock', clientId, queues, ...(canWithdraw && { callId }) } as const;
    return this.#inOrder(groupId, async () => {
      try {
        const result = await this.coordinators.call(groupId, () => call, to);
        if (canWithdraw && clock.monotonicMs() > dueMs) throw timedOut();
        return result.kind === 'locked' ? [...result.queues] : [];
      } catch (error) {
        if (canWithdraw && error instanceof LograftError && error.code === 'TIMED_OUT') {
          this.#withdraw(groupId, { kind: 'withdraw-lock', clientId, queues, callId });
        }
        throw error;
      }
    });
  }

  /** Takes two calls, so that one that times out and arrives late cannot release a newer lock. */
  unlock(groupId: string, clientId: string, queues: readonly GroupQueue[]): Promise<void> {
    const to = { deadlineMs: this.deadline() };
    return this.#inOrder(groupId, async () => {
      const { clock } = this.#backend;
      const startMs = clock.monotonicMs();
      const call = (build: () => ClientCall) => this.coordinators.call(groupId, build, to);
      await this.offsets.flush(groupId, to.deadlineMs);
      if (this.#backend.image().featureLevel < FEATURE_LEVEL_FENCED_UNLOCKS) {
        return void (await call(() => ({ kind: 'unlock', clientId, queues })));
      }
      // The age spares a lock that the client has taken through another node in the meantime.
      const prepare = (): ClientCall => {
        const ageMs = Math.floor(clock.monotonicMs() - startMs);
        return { kind: 'prepare-unlock', clientId, queues, ageMs };
      };
      for (;;) {
        const prepared = await call(prepare);
        if (prepared.kind !== 'prepared') return;
        const result = await call(() => ({ ...prepared, kind: 'unlock', clientId }));
        if (result.kind !== 'stale') return;
      }
    });
  }

  #withdraw(groupId: string, call: WithdrawLockCall): void {
    if (this.#withdrawals >= WITHDRAWALS_MAX) return;
    const { clock } = this.#source;
    const run = async (): Promise<void> => {
      this.#withdrawals++;
      await new Promise<void>((resolve) => clock.wake(WITHDRAW_DELAY_MS, resolve));
      const to = { deadlineMs: clock.monotonicMs() + LOCK_MS };
      await this.coordinators.call(groupId, () => call, to).catch(ignoreFailure);
      this.#withdrawals--;
    };
    this.coordinators.tasks.watch(run());
  }

  /** An unlock that waits or is retried must not release a lock that was requested after it. */
  #inOrder<T>(groupId: string, run: () => Promise<T>): Promise<T> {
    const result = (this.#lockCalls.get(groupId) ?? Promise.resolve()).then(run);
    const over = result.catch(ignoreFailure).then(() => {
      if (this.#lockCalls.get(groupId) === over) this.#lockCalls.delete(groupId);
    });
    this.#lockCalls.set(groupId, over);
    return result;
  }

  #checkGrowth(groupId: string, registration: Registration, bytes: number): void {
    const isFull =
      registration.bytes + bytes > REGISTRATION_BYTES_MAX ||
      this.#source.bytes + bytes > THREAD_BYTES_MAX;
    if (isFull) throw groupRefusal(groupId, 'cannot take more subscriptions on this shard');
  }
}
