/** A dispatcher with one subscription, on a fake partition, source, mover and clock. */
import * as assert from 'uvu/assert';
import { Dispatcher, type DispatcherOptions } from '#src/delivery/dispatcher/dispatcher.js';
import type { DispatcherPorts, SubscriptionReport } from '#src/delivery/dispatcher/ports.js';
import type { RequestOf, ResponseOf } from '#src/delivery/dispatcher/subscription-host.js';
import type {
  DispatcherCalls,
  DispatcherError,
  Disposition,
  LeaseRequest,
  LeaseRun,
} from '#src/delivery/dispatcher-calls.js';
import type { MoveItem, Mover } from '#src/delivery/moves/mover-port.js';
import type { DeliveryPolicy } from '#src/delivery/subscription.js';
import type { TraceNote } from '#src/delivery/trace/trace-notes.js';
import { FakePartition } from '../../coordinator/fake-partition.js';
import { FakeSource, type Message, type SourceCall } from './fake-source.js';

export const TARGET = { subscriptionId: 5, topicId: 'AAAAAAAAAAAAAAAAAAAAAg', partition: 0 };
export const ACK: Disposition = { kind: 'ack' };
export const RELEASE: Disposition = { kind: 'release', delayMs: null, detail: null };
export const REJECT: Disposition = { kind: 'reject', detail: 'bad' };

export const POLICY: DeliveryPolicy = {
  leaseMs: 30_000,
  retryDelaysMs: [],
  attemptsMax: null,
  deadLetterTopic: null,
  priorityMax: 0,
  ttlMs: null,
  lengthMax: null,
  lengthBytesMax: null,
  overflow: 'reject',
  isKeyOrdered: false,
  tagFilter: null,
  sqlFilter: null,
  deduplicationWindowMs: 0,
  isReadCommitted: false,
  isPaused: false,
};

type Method = keyof DispatcherCalls;
type Event = { readonly run: () => void; readonly isWaiting: () => boolean };

export function offsetsOf(runs: readonly LeaseRun[]): number[] {
  return runs.flatMap((run) => Array.from({ length: run.count }, (_, i) => run.baseOffset + i));
}

export function leaseRequest(fields: Partial<LeaseRequest> = {}): LeaseRequest {
  const owner = { consumerId: 'a', process: null };
  return { owner, countMax: 100, bytesMax: 1e9, leaseMs: 30_000, waitMs: 0, ...fields };
}

export class Harness {
  readonly partition = new FakePartition();
  readonly source = new FakeSource();
  dispatcher: Dispatcher;
  nowMs = 1_000_000;
  wallAheadMs = 0;
  policy: DeliveryPolicy;
  image: { offset: number; subscription?: 'deleted' | 'unknown'; goneNodeId?: number } = {
    offset: 10,
  };
  report: SubscriptionReport | undefined;
  isSourceDown = false;
  askCoordinator: DispatcherPorts['isCommitAborted'] = (_, done) => done(false);
  sourceCalls = 0;
  readonly traced: TraceNote[] = [];
  readonly moved: MoveItem[] = [];
  isRefused = (_offset: number): boolean => false;
  /** One in so many planned messages is returned instead of moved. */
  returnEvery = Infinity;

  readonly #tuning: NonNullable<DispatcherOptions['tuning']>;
  readonly #events = new Set<Event>();
  readonly #executedPlans = new Set<number>();
  #lastId = 0;

  constructor(policy: Partial<DeliveryPolicy> = {}, tuning: DispatcherOptions['tuning'] = {}) {
    this.policy = { ...POLICY, ...policy };
    this.#tuning = tuning;
    this.dispatcher = this.#elect();
  }

  publish(...messages: Omit<Message, 'timestamp'>[]): void {
    for (const message of messages)
      this.source.messages.push({ ...message, timestamp: this.nowMs });
  }

  publishPlain(count: number): void {
    this.publish(...Array.from({ length: count }, () => ({})));
  }

  alter(policy: Partial<DeliveryPolicy>, image = this.image): void {
    this.policy = { ...this.policy, ...policy };
    this.image = image;
    this.dispatcher.metadataChanged();
  }

  failOver(keepsUncommitted = false): void {
    this.dispatcher.runtime.onNotLeader();
    this.partition.crash(keepsUncommitted);
    this.dispatcher = this.#elect();
  }

  /** Runs the chosen events that are ready. Returns whether there were any. */
  turn(isChosen = () => true): boolean {
    const ready = [...this.#events].filter((event) => !event.isWaiting() && isChosen());
    for (const event of ready) if (this.#events.delete(event)) event.run();
    return ready.length > 0;
  }

  drain(): void {
    for (let turns = 0; this.turn(); turns++) assert.ok(turns < 5_000, 'the dispatcher spins');
  }

  tick(ms: number): void {
    this.nowMs += ms;
    this.dispatcher.runtime.tick(this.nowMs);
    this.dispatcher.runtime.loadSome();
  }

  advance(ms: number): void {
    this.drain();
    for (let left = ms; left > 0; left -= 500) {
      this.tick(Math.min(left, 500));
      this.drain();
    }
  }

  start<M extends Method>(method: M, request: RequestOf<M>) {
    const responses: (ResponseOf<M> | DispatcherError)[] = [];
    const cancel = this.dispatcher.call(method, TARGET, request, (r) => responses.push(r));
    return { responses, cancel };
  }

  attempt<M extends Method>(method: M, request: RequestOf<M>) {
    const { responses } = this.start(method, request);
    this.drain();
    assert.is(responses.length, 1, `${method} responds once`);
    return responses[0];
  }

  call<M extends Method>(method: M, request: RequestOf<M>): ResponseOf<M> {
    const response = this.attempt(method, request);
    assert.not.type(response, 'string', `${method}: ${response}`);
    return response as ResponseOf<M>;
  }

  lease(fields: Partial<LeaseRequest> = {}): number[] {
    return offsetsOf(this.call('lease', leaseRequest(fields)).runs);
  }

  settle(
    baseOffset: number,
    disposition: Disposition,
    { count = 1, attempt = 1, generation = 0, consumerId = 'a', isRetry = false } = {},
  ) {
    const items = [{ run: { baseOffset, count, attempt, generation }, disposition }];
    return this.call('settle', { consumerId, items, isRetry })[0];
  }

  get stats() {
    return this.call('stats', null);
  }

  #later(run: () => void, isWaiting = () => false): () => void {
    const event = { run, isWaiting };
    this.#events.add(event);
    return () => this.#events.delete(event);
  }

  /** The effect and the response are separate events, as over a network. */
  #remote<T>(effect: () => T, done: (response: T) => void, isWaiting?: () => boolean): () => void {
    let cancel = this.#later(() => {
      const response = effect();
      cancel = this.#later(() => done(response));
    }, isWaiting);
    return () => cancel();
  }

  #elect(): Dispatcher {
    const now = () => this.nowMs;
    const after = (ms: number, run: () => void) => {
      const atMs = now() + ms;
      return this.#later(run, () => now() < atMs);
    };
    const dispatcher = new Dispatcher({
      log: this.partition.elect(),
      clock: { monotonicMs: now, wallMs: () => now() + this.wallAheadMs, after },
      ports: this.#ports(),
      tuning: this.#tuning,
    });
    dispatcher.runtime.onLeader(++this.#lastId);
    while (dispatcher.runtime.state !== 'active') dispatcher.runtime.loadSome();
    return dispatcher;
  }

  #ports(): DispatcherPorts {
    const { subscriptionId: id, topicId } = TARGET;
    return {
      metadataOffset: () => this.image.offset,
      targets: () => (this.image.subscription === undefined ? [TARGET] : []),
      subscription: () =>
        this.image.subscription ?? {
          id,
          topicId,
          name: 'work',
          startOffsets: [0],
          policy: this.policy,
        },
      topicName: (topicId) => topicId,
      isProcessGone: ({ nodeId }) => nodeId === this.image.goneNodeId,
      isCommitAborted: (token, done) => this.askCoordinator(token, done),
      source: () => (method, request, done) => {
        this.sourceCalls += 1;
        const call = [method, request] as SourceCall;
        const respond = () => (this.isSourceDown ? null : (this.source.respond(call) as never));
        return this.#remote(respond, done, () => this.source.isWaiting(call, this.nowMs));
      },
      createMover: () => this.#mover(),
      report: ({ subscriptions }) => {
        this.report = subscriptions[0];
      },
      isTraced: () => true,
      trace: ({ notes }) => this.traced.push(...notes),
      defer: (run) => this.#later(run),
    };
  }

  /** Three messages fit in a plan, and repeating a plan has no effect. */
  #mover(): Mover {
    const plan = (items: readonly MoveItem[]) => {
      const planned = items.filter(({ offset }) => !this.isRefused(offset)).slice(0, 3);
      const refused = items.filter(({ offset }) => this.isRefused(offset));
      return {
        plan: planned.length === 0 ? null : Buffer.from(JSON.stringify([++this.#lastId, planned])),
        offsets: planned.map(({ offset }) => offset),
        gone: [],
        refused: refused.map(({ offset }) => ({ offset, reason: 'full' })),
      };
    };
    const execute = (bytes: Uint8Array) => {
      const [id, items] = JSON.parse(Buffer.from(bytes).toString()) as [number, MoveItem[]];
      const returned = items.filter(({ offset }) => (id + offset) % this.returnEvery === 0);
      if (!this.#executedPlans.has(id))
        this.moved.push(...items.filter((i) => !returned.includes(i)));
      this.#executedPlans.add(id);
      return { gone: [], returned: returned.map(({ offset }) => offset) };
    };
    return {
      plan: (_, items, done) => this.#remote(() => plan(items), done),
      execute: (bytes, done) => this.#remote(() => execute(bytes), done),
    };
  }
}
