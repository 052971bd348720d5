/**
 * Property: with members of both protocols, lost responses, failed and torn writes, snapshots and
 * failovers, no partition has two owners, and the group converges once the faults stop.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import type { GroupError, JoinResponse } from '#src/groups/group-types.js';
import { decodeAssignment, decodeOwnedPartitions } from '#src/protocol/kafka/consumer-protocol.js';
import type { Answer } from '../group-bench.js';
import { assigned, assignmentOf, ConsumerBench, classicOwning, owning } from './consumer-bench.js';

const SEEDS = 100;
const STEPS = 500;
/** Longer than the fault phase: a member that is timed out while it runs may overlap by design. */
const TIMEOUT_MS = 60_000;
const KINDS = ['consumer', 'eager', 'cooperative'] as const;

class Client {
  owned: readonly number[] = [];
  isDisconnected = false;
  readonly kind: (typeof KINDS)[number];
  readonly steps: Generator<void>;
  readonly #bench: ConsumerBench;
  #memberId = '';

  constructor(bench: ConsumerBench, kind: Client['kind'], name: string) {
    this.#bench = bench;
    this.kind = kind;
    if (kind === 'consumer') this.#memberId = name;
    this.steps = kind === 'consumer' ? this.#runConsumer() : this.#runClassic();
  }

  leave(): void {
    if (this.kind === 'consumer') this.#bench.send(this.#memberId, -1);
    else this.#bench.leave([this.#memberId, null]);
  }

  *#runConsumer(): Generator<void> {
    for (let memberEpoch = 0; ; yield) {
      const fields = { ...owning(this.owned), rebalanceTimeoutMs: TIMEOUT_MS };
      const response = yield* this.#receive(this.#bench.send(this.#memberId, memberEpoch, fields));
      if (response?.error === null) {
        memberEpoch = response.memberEpoch;
        this.owned = assigned(response) ?? this.owned;
      } else if (response?.error === 'FENCED_MEMBER_EPOCH') {
        [memberEpoch, this.owned] = [0, []];
      }
      assert.is.not(response?.error, 'UNKNOWN_MEMBER_ID', 'an admitted member was lost');
    }
  }

  *#runClassic(): Generator<void> {
    const bench = this.#bench;
    const options = { sessionMs: TIMEOUT_MS, rebalanceMs: TIMEOUT_MS, requireKnownMemberId: true };
    for (; ; yield) {
      if (this.kind === 'eager') this.owned = [];
      const joined = yield* this.#receive(
        bench.join(this.#memberId, { ...options, ...classicOwning(this.owned) }),
      );
      if (joined?.error === 'MEMBER_ID_REQUIRED') this.#memberId = joined.memberId;
      if (joined === null || !this.#isOk(joined.error)) continue;
      const { generationId, memberId } = joined;
      const synced = yield* this.#receive(bench.sync(memberId, generationId, this.#assign(joined)));
      if (synced === null || !this.#isOk(synced.error)) continue;
      const before = this.owned;
      this.owned = decodeAssignment(synced.assignment).get('t') ?? [];
      if (before.some((partition) => !this.owned.includes(partition))) continue;
      do yield;
      while (this.#isOk(bench.heartbeat(memberId, generationId)));
    }
  }

  /** Round robin, withholding partitions that another member still owns. */
  #assign({ members }: JoinResponse): Record<string, Buffer> {
    const sorted = [...members].sort((a, b) => (a.memberId < b.memberId ? -1 : 1));
    const owned = sorted.map(({ metadata }) => decodeOwnedPartitions(metadata).get('t') ?? []);
    const share = (i: number) =>
      allPartitions(this.#bench).filter(
        (p) => p % sorted.length === i && owned.every((other, k) => k === i || !other.includes(p)),
      );
    return Object.fromEntries(sorted.map(({ memberId }, i) => [memberId, assignmentOf(share(i))]));
  }

  #isOk(error: GroupError | null): boolean {
    if (error === 'UNKNOWN_MEMBER_ID') this.#memberId = '';
    if (error === 'UNKNOWN_MEMBER_ID' || error === 'ILLEGAL_GENERATION') this.owned = [];
    return error === null;
  }

  *#receive<T>(answer: Answer<T>): Generator<void, T | null> {
    this.isDisconnected = false;
    do yield;
    while (answer.value === null && !this.isDisconnected);
    return this.isDisconnected ? null : answer.value;
  }
}

function allPartitions(bench: ConsumerBench): number[] {
  return Array.from({ length: bench.topics?.topics.get('t')?.partitions.length ?? 0 }, (_, i) => i);
}

function injectFaults(bench: ConsumerBench, clients: readonly Client[], prng: Prng): void {
  const { partition } = bench;
  if (prng.chance(0.5)) partition.commit(prng.int(1, 12));
  if (prng.chance(0.01)) partition.timeOut();
  if (prng.chance(0.2)) partition.refusal = prng.chance(0.1) ? 'DISK_FULL' : null;
  if (prng.chance(0.05)) bench.pass(500);
  if (prng.chance(0.03)) prng.pick(clients).isDisconnected = true;
  if (prng.chance(0.02)) {
    bench.failover(prng.chance(0.3));
    for (const client of clients) client.isDisconnected = true;
  }
}

function run(seed: number): void {
  const prng = new Prng(seed);
  const bench = new ConsumerBench({
    appendRecordsMax: prng.pick([1, 3, 100]),
    snapshotRecordsMin: 20,
    snapshotLiveRatio: 1,
  });
  bench.consumerSettings = {
    ...bench.consumerSettings,
    sessionTimeoutMs: TIMEOUT_MS,
    assignors: [prng.pick(['uniform', 'range'])],
  };
  bench.setTopics({ t: 7 });
  bench.partition.isInstant = false;
  const clients = [new Client(bench, prng.pick(KINDS), 'first')];
  const owned = () => clients.flatMap((client) => client.owned).sort();
  const advance = (client: Client): void => {
    client.steps.next();
    assert.is(new Set(owned()).size, owned().length, `seed ${seed}: a partition has two owners`);
  };
  for (let step = 0; step < STEPS; step++) {
    if (clients.length < 5 && prng.chance(0.03))
      clients.push(new Client(bench, prng.pick(KINDS), `m${step}`));
    if (clients.length > 1 && prng.chance(0.03))
      clients.splice(clients.indexOf(prng.pick(clients)), 1)[0]?.leave();
    injectFaults(bench, clients, prng);
    advance(prng.pick(clients));
  }
  bench.partition.refusal = null;
  for (let ms = 0; ms < 3 * TIMEOUT_MS; ms += 1_000) {
    bench.pass(1_000);
    bench.partition.commit();
    clients.forEach(advance);
  }
  const type = clients.some(({ kind }) => kind === 'consumer') ? 'consumer' : 'classic';
  assert.equal(
    [bench.state(), bench.groupType, owned()],
    ['Stable', type, allPartitions(bench)],
    `seed ${seed}`,
  );
}

test('no partition has two owners, and the group converges', () => {
  for (let seed = 1; seed <= SEEDS; seed++) run(seed);
});

test.run();
