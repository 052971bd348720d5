/** A real coordinator and two real dispatchers, whose messages the test delivers. */
import type { ClusterImage } from '#src/control/image/image.js';
import type { AtomicCall, AtomicResponse, CommitCall } from '#src/delivery/atomic/atomic-calls.js';
import { formatToken } from '#src/delivery/atomic/commit-token.js';
import type { CommitLimits } from '#src/delivery/atomic/limits.js';
import type { LeaseRun } from '#src/delivery/dispatcher-calls.js';
import type { Routing } from '#src/delivery/moves/routing.js';
import { encodeBatch } from '#src/records/batch.js';
import { dueRouting } from '#src/service/scheduled/due-routing.js';
import { heldRecord } from '#src/service/scheduled/held-record.js';
import { Harness, TARGET } from '../dispatcher/harness.js';
import { HalfHarness } from '../half/harness.js';

export const TOPICS = ['orders', 'bills'] as const;

export type Work = {
  readonly id?: string;
  /** The values for each topic. */
  readonly sends?: Readonly<Record<string, readonly string[]>>;
  /** By dispatcher. */
  readonly acks?: readonly (readonly LeaseRun[])[];
};

export class World {
  readonly half: HalfHarness;
  readonly dispatchers = [new Harness(), new Harness()];
  /** Requests and responses on their way, oldest first. */
  readonly network: (() => void)[] = [];
  /** Whether the caller stops waiting for this request, which may still arrive. */
  timesOut = (): boolean => false;
  #tokens = 0;

  constructor(limits: Partial<CommitLimits> = {}) {
    this.half = new HalfHarness(limits, { routing: dueRouting(() => this.#image()) as Routing });
    this.half.create('bills');
    this.half.callDispatcher = (method, { subscriptionId }, request, done) => {
      const harness = this.dispatchers[subscriptionId] as Harness;
      this.#remote<Parameters<typeof done>[0]>(
        (respond) => harness.dispatcher.call(method, TARGET, request, respond),
        done,
        'INDEFINITE',
      );
      return () => {};
    };
    for (const harness of this.dispatchers) {
      harness.askCoordinator = (token, done) => {
        this.call({ kind: 'resolve', token }, ({ kind }) => done(kind === 'absent'));
      };
    }
  }

  commitCall({ id, sends = {}, acks = [] }: Work): CommitCall {
    const lanes = Object.entries(sends).map(([topic, values]) => {
      const { topicId = '', createdAt = 0 } = this.half.topics.get(topic) ?? {};
      const held = values.map((value) =>
        heldRecord({ topicId, partition: 0, createdAt }, { value }, 0, 0),
      );
      const bodies = held.map((record) => encodeBatch({ records: [record] }, () => 0));
      return { lane: `${topicId}:0`, bodies };
    });
    const partitions = acks.flatMap((runs, subscriptionId) => {
      const leases = [{ consumerId: 'a', runs }];
      return runs.length === 0 ? [] : [{ target: { ...TARGET, subscriptionId }, leases }];
    });
    const token = formatToken(0, String(this.#tokens++));
    return { kind: 'commit', token, id: id ?? null, sends: lanes, acks: partitions };
  }

  call(call: AtomicCall, done: (response: AtomicResponse) => void): void {
    const unavailable: AtomicResponse = { kind: 'unavailable' };
    const serve = (respond: typeof done): void => {
      const { active } = this.half.coordinator.runtime;
      if (active === null) respond(unavailable);
      else active.committer.serve(call, respond);
    };
    this.#remote(serve, done, unavailable);
  }

  /** The responses are added to the returned list. */
  send(call: AtomicCall): string[] {
    const responses: string[] = [];
    this.call(call, (response) => {
      responses.push(
        'isDuplicate' in response && response.isDuplicate ? 'duplicate' : response.kind,
      );
    });
    return responses;
  }

  async ask(call: AtomicCall): Promise<string | undefined> {
    const responses = this.send(call);
    await this.run();
    return responses[0];
  }

  /** Delivers the oldest messages, or the one at `index`. */
  deliver(count = 1, index = 0): void {
    for (let i = 0; i < count; i++) {
      this.network.splice(index, 1)[0]?.();
      for (const harness of this.dispatchers) harness.drain();
    }
  }

  async tick(ms: number): Promise<void> {
    await this.half.tick(ms);
    for (const harness of this.dispatchers) harness.advance(ms);
  }

  /** Delivers everything while the time passes. */
  async run(ms = 0): Promise<void> {
    for (let left = ms; left >= 0; left -= 500) {
      do {
        while (this.network.length > 0) this.deliver();
        await this.half.tick();
      } while (this.network.length > 0);
      if (left > 0) await this.tick(500);
    }
  }

  #remote<T>(
    serve: (respond: (response: T) => void) => void,
    done: (response: T) => void,
    timeout: T,
  ): void {
    const isLost = this.timesOut();
    if (isLost) this.network.push(() => done(timeout));
    this.network.push(() => {
      serve((response) => {
        if (!isLost) this.network.push(() => done(response));
      });
    });
  }

  #image(): ClusterImage {
    const topics = Array.from(this.half.topics, ([name, { topicId }]) => {
      return [topicId, { name, partitions: [{}] }] as const;
    });
    const image = {
      topicsById: new Map(topics),
      subscriptionsByTopic: new Map(),
      appliedOffset: 99,
    };
    return image as unknown as ClusterImage;
  }
}
