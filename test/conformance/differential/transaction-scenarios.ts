/**
 * Differential scenarios for transactions: every request in every state, from the current producer
 * and from stale or wrong ones, in both versions of the protocol.
 */
import { describeTransactionsApi } from '#src/protocol/kafka/messages/describe-transactions.js';
import { findCoordinatorApi } from '#src/protocol/kafka/messages/find-coordinator.js';
import { listTransactionsApi } from '#src/protocol/kafka/messages/list-transactions.js';
import { CONTROL_BIT, TRANSACTIONAL_BIT } from '#src/records/batch.js';
import {
  type Identity,
  type Send,
  TransactionRequests,
} from '../../support/transaction-requests.js';
import { waitFor } from '../../support/wait-for.js';
import { awaitCoordinator } from './group-scenarios.js';
import { errorsOf, type Probe, TIMEOUT_MS } from './probe.js';

export const TRANSACTION_SCENARIOS = {
  'transactions v1': (probe: Probe) => stateMatrix(probe, 1),
  'transactions v2': (probe: Probe) => stateMatrix(probe, 2),
  'transaction input': badInput,
  'transaction timeout': timeouts,
  isolation,
};

const WAIT = { timeoutMs: TIMEOUT_MS, everyMs: 5 };

/** A producer whose setup steps wait for their markers, so that results do not depend on timing. */
class Session extends TransactionRequests {
  readonly topic: string;
  readonly #probe: Probe;
  readonly #id: string;

  constructor(probe: Probe, topic: string, version: 1 | 2) {
    const id = probe.unusedName('txn');
    const send: Send = (_, api, apiVersion, body) => probe.request(api, body, apiVersion);
    super(send, id, version);
    this.topic = topic;
    this.#probe = probe;
    this.#id = id;
  }

  async start(timeoutMs = TIMEOUT_MS): Promise<this> {
    await untilAccepted(() => this.init(timeoutMs));
    return this;
  }

  async write(): Promise<this> {
    if (this.version === 1) await untilAccepted(() => this.addPartitions(this.topic));
    await untilAccepted(() => this.produce(this.topic, 'a'));
    return this;
  }

  async finish(isCommit: boolean): Promise<this> {
    await untilAccepted(() => this.end(isCommit));
    await this.state();
    return this;
  }

  state(): Promise<string> {
    const settled = async () => {
      const body = { transactionalIds: [this.#id] };
      const [found] = (await this.#probe.request(describeTransactionsApi, body)).transactionStates;
      return !found?.transactionState.startsWith('Prepare') && found?.transactionState;
    };
    return waitFor('the markers', settled, WAIT);
  }
}

type Step<T> = (session: Session) => Promise<T>;

const STATES: Record<string, Step<unknown>> = {
  empty: (s) => s.state(),
  ongoing: (s) => s.write(),
  committed: (s) => s.write().then(() => s.finish(true)),
  aborted: (s) => s.write().then(() => s.finish(false)),
  // With the previous epoch, these are late requests of the first transaction.
  'second ongoing': (s) =>
    s
      .write()
      .then(() => s.finish(true))
      .then(() => s.write()),
  fenced: async (s) => {
    const zombie = (await s.write()).identity;
    await s.start();
    s.identity = zombie;
  },
};

const SENDERS: Record<string, (identity: Identity) => Partial<Identity>> = {
  'own epoch': () => ({}),
  'previous epoch': ({ producerEpoch }) => ({ producerEpoch: producerEpoch - 1 }),
  'future epoch': ({ producerEpoch }) => ({ producerEpoch: producerEpoch + 9 }),
  'wrong producer': ({ producerId }) => ({ producerId: producerId + 1_000_000 }),
  'unknown id': ({ transactionalId }) => ({ transactionalId: `${transactionalId}-unknown` }),
};

const REQUESTS: Record<string, Step<string>> = {
  commit: (s) => s.end(true),
  abort: (s) => s.end(false),
  produce: (s) => s.produce(s.topic, 'b'),
  'add partition': (s) => s.addPartitions(s.topic),
  'add offsets': (s) => s.addOffsets(),
  'commit offset': (s) => s.commitOffset(s.topic, 1),
  resume: (s) => s.init(TIMEOUT_MS, true),
};

async function stateMatrix(probe: Probe, version: 1 | 2): Promise<void> {
  const topic = await prepare(probe);
  for (const [state, enter] of Object.entries(STATES)) {
    for (const [sender, change] of Object.entries(SENDERS)) {
      if (state !== 'ongoing' && !sender.endsWith('epoch')) continue;
      for (const [request, send] of Object.entries(REQUESTS)) {
        if (version === 2 && request.startsWith('add')) continue;
        const session = await new Session(probe, topic, version).start();
        // The second start makes the previous epoch a valid number.
        await enter(await session.start());
        Object.assign(session.identity, change(session.identity));
        const result = `${await send(session)} ${await session.state()}`;
        await probe.observe(`${state}, ${sender}: ${request}`, result);
      }
    }
  }
}

async function badInput(probe: Probe): Promise<void> {
  const topic = await prepare(probe);
  const other = await probe.createTopic();
  const as = (session: Session, change: Partial<Identity>) => {
    Object.assign(session.identity, change);
    return session;
  };
  const cases: Record<string, Step<string>> = {
    'timeout 0': (s) => s.init(0),
    'timeout above the maximum': (s) => s.init(900_001),
    'empty id': (s) => as(s, { transactionalId: '' }).init(TIMEOUT_MS),
    'producer id without epoch': (s) => as(s, { producerEpoch: -1 }).init(TIMEOUT_MS, true),
    'end with empty id': (s) => as(s, { transactionalId: '' }).end(true),
    'wrong epoch in EndTxn v1': (s) => as(s, { producerEpoch: 9 }).end(true, 1),
    'add unknown topic': (s) => s.addPartitions(other, 'missing'),
    'partition not added': (s) => s.produce(other, 'a'),
    'partition not added, Produce v7': (s) => s.produce(other, 'a', { version: 7 }),
    'plain batch in a transaction': (s) => s.produce(topic, 'a', { attributes: 0 }),
    'control batch': (s) => s.produce(topic, 'a', { attributes: TRANSACTIONAL_BIT | CONTROL_BIT }),
    'produce to the state topic': (s) => s.produce('__transaction_state', 'a', { attributes: 0 }),
    'offset of unknown topic': (s) => s.addOffsets().then(() => s.commitOffset('missing', 1)),
    'offset of unknown member': (s) =>
      s.addOffsets().then(() => s.commitOffset(topic, 1, { memberId: 'x', generationId: 1 })),
  };
  for (const [name, send] of Object.entries(cases)) {
    const session = await new Session(probe, topic, 1).start();
    await probe.observe(name, send(await session.write()));
  }
  for (const id of ['', 'missing']) {
    await probe.observeErrors(`describe '${id}'`, describeTransactionsApi, {
      transactionalIds: [id],
    });
  }
  const filters = { state: { stateFilters: ['x'] }, pattern: { transactionalIdPattern: '(' } };
  for (const [name, filter] of Object.entries(filters)) {
    const body = { stateFilters: [], producerIdFilters: [], ...filter };
    const response = await probe.request(listTransactionsApi, body);
    const result = [
      errorsOf(response),
      response.unknownStateFilters,
      response.transactionStates.length,
    ];
    await probe.observe(`list with invalid ${name}`, result.join(' '));
  }
}

async function timeouts(probe: Probe): Promise<void> {
  const topic = await prepare(probe);
  const cases: [string, Session, Step<string>][] = [];
  for (const version of [1, 2] as const) {
    for (const [request, send] of Object.entries(REQUESTS)) {
      const session = await new Session(probe, topic, version).start(3_000);
      cases.push([`v${version} ${request}`, await session.write(), send]);
    }
  }
  for (const [name, session, send] of cases) {
    await waitFor('the timeout', async () => (await session.state()) !== 'Ongoing', WAIT);
    await probe.observe(name, `${await send(session)} ${await session.state()}`);
  }
}

/** Random interleaved transactions, and what consumers see after each step. */
async function isolation(probe: Probe): Promise<void> {
  const topic = await prepare(probe);
  const sessions = ([1, 2, 1, 2] as const).map((version) => new Session(probe, topic, version));
  for (const session of sessions) await session.start();
  for (let step = 0; step < 60; step++) {
    const session = sessions[probe.random.int(0, sessions.length)] as Session;
    if ((await session.state()) === 'Ongoing' && probe.random.chance(0.7)) {
      await session.finish(probe.random.chance(0.5));
    } else {
      await session.write();
      if (session.version === 1) await untilAccepted(() => session.addOffsets());
      await untilAccepted(() => session.commitOffset(topic, step));
    }
    const offsets = [await session.fetchOffset(topic), await session.fetchOffset(topic, false)];
    await probe.observe(`step ${step}: group offset`, offsets.join(' '));
    const from = probe.random.int(0, step + 1);
    const read = await probe.fetchRaw(topic, from, { isolationLevel: 1 });
    // Kafka may also list transactions that begin after the returned data.
    const aborted = (read.abortedTransactions ?? [])
      .map(({ firstOffset }) => firstOffset)
      .filter((offset) => read.bytes.length > 0 && offset < read.lastStableOffset)
      .sort((a, b) => a - b);
    const ends = `stable ${read.lastStableOffset} of ${read.highWatermark}`;
    await probe.observe(
      `step ${step}: fetch`,
      `${ends}, ${read.bytes.length} bytes, aborted ${aborted}`,
    );
  }
}

/** Waits for both coordinators, and returns a new topic. */
async function prepare(probe: Probe): Promise<string> {
  await awaitCoordinator(probe);
  const body = { keyType: 1, coordinatorKeys: ['txn'] };
  await untilAccepted(() => probe.request(findCoordinatorApi, body).then(errorsOf));
  return probe.createTopic();
}

async function untilAccepted(send: () => Promise<string>): Promise<void> {
  const isAccepted = async () => {
    const error = await send();
    if (error !== 'NONE') throw new Error(error);
    return true;
  };
  await waitFor(String(send), isAccepted, WAIT);
}
