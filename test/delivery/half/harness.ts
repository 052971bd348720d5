/** A half-message coordinator with the real runtime and Mover, on a log that the test commits. */
import { DEFAULT_RUNTIME_TUNING } from '#src/coordinator/limits.js';
import { type CommitLimits, DEFAULT_COMMIT_LIMITS } from '#src/delivery/atomic/limits.js';
import type { CallDispatcher } from '#src/delivery/dispatcher-calls.js';
import type { CheckPolicy, HalfCall, HalfResponse } from '#src/delivery/half/half-calls.js';
import { HalfCoordinator } from '#src/delivery/half/half-coordinator.js';
import type { HalfEnvironment } from '#src/delivery/half/half-environment.js';
import { decodeBody } from '#src/delivery/half/half-records.js';
import {
  DEFAULT_CHECK_POLICY,
  DEFAULT_HALF_LIMITS,
  type HalfLimits,
} from '#src/delivery/half/limits.js';
import type { MoveEnvironment } from '#src/delivery/moves/move-environment.js';
import { recordChecksum } from '#src/native/checksum.js';
import { encodeBatch } from '#src/records/batch.js';
import { FakePartition } from '../../coordinator/fake-partition.js';
import { FakeCluster, text } from '../moves/fake-cluster.js';

const TUNING = { ...DEFAULT_RUNTIME_TUNING, snapshotRecordsMin: 8, snapshotLiveRatio: 0 };

export function prepare(id: string, given: Partial<CheckPolicy> = {}, value = id) {
  const body = encodeBatch({ records: [{ value }] }, recordChecksum);
  const policy = { ...DEFAULT_CHECK_POLICY, ...given };
  return { kind: 'prepare', id, topic: 'orders', partition: null, body, policy } as const;
}
export const commit = (id: string): HalfCall => ({ kind: 'decide', id, decision: 'committed' });
export const rollBack = (id: string): HalfCall => ({ kind: 'decide', id, decision: 'rolled-back' });
export const describe = (id: string): HalfCall => ({ kind: 'describe', id });
export const poll = (waitMs = 0): HalfCall => ({ kind: 'poll', countMax: 10, waitMs });

export class HalfHarness extends FakeCluster {
  readonly partition = new FakePartition();
  readonly environment: HalfEnvironment;
  coordinator: HalfCoordinator;
  callDispatcher: CallDispatcher = () => () => {};

  constructor(
    limits: Partial<HalfLimits & CommitLimits> = {},
    moves: Partial<MoveEnvironment> = {},
  ) {
    super('orders');
    this.environment = {
      clock: this.clock,
      limits: { ...DEFAULT_HALF_LIMITS, ...limits },
      commitLimits: { ...DEFAULT_COMMIT_LIMITS, ...limits },
      callDispatcher: (method, target, request, done) =>
        this.callDispatcher(method, target, request, done),
      counts: { prepared: 0, committed: 0, 'rolled-back': 0, expired: 0, checks: 0 },
      createMover: (read) => this.mover({ read, ...moves }),
      mayWrite: ({ principal }) => principal === 'ann',
    };
    this.coordinator = this.#elect();
  }

  /** The response is added to the returned list. */
  send(call: HalfCall, { group = 'shop', principal = 'ann' } = {}): string[] {
    const responses: string[] = [];
    const request = { group, requester: { principal, host: '127.0.0.1' }, call };
    this.coordinator.runtime.active?.serve(request, (response) =>
      responses.push(summarize(response)),
    );
    return responses;
  }

  ask(...calls: HalfCall[]): string[] {
    return calls.flatMap((call) => this.send(call));
  }

  /** An isolated leader goes on with its moves. */
  failOver(keepsUncommitted = false, isIsolated = false): void {
    this.partition.crash(keepsUncommitted);
    if (!isIsolated) this.coordinator.runtime.onNotLeader();
    this.coordinator = this.#elect();
  }

  async tick(ms = 0, times = 1): Promise<void> {
    for (let i = 0; i < times; i++) {
      await this.advance(ms);
      this.coordinator.runtime.tick(this.nowMs);
      this.coordinator.runtime.loadSome();
    }
  }

  #elect(): HalfCoordinator {
    const coordinator = new HalfCoordinator(this.partition.elect(), this.environment, TUNING);
    coordinator.runtime.onLeader(0);
    while (!coordinator.runtime.loadSome());
    return coordinator;
  }
}

function summarize(response: HalfResponse): string {
  if (response.kind === 'status') return response.status.refusal ?? response.status.state;
  if (response.kind !== 'checks') return response.kind;
  return response.checks.map((c) => `${text(decodeBody(c.body).value)} #${c.checks}`).join();
}
