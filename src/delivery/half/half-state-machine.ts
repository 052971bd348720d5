/**
 * Serves the half messages of the producer groups of one partition. The first decision in the log
 * is final, and a response reports only committed state. Its log also holds atomic commits.
 *
 *     prepared ──commit──▶ committed ──move──▶ published
 *        ├──roll back──▶ rolled-back
 *        └──check limit, timeout──▶ expired
 */
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import type { DeltaStateMachine, StateMachineContext } from '../../coordinator/state-machine.js';
import { readBatchHeader } from '../../records/batch.js';
import { Committer } from '../atomic/committer.js';
import type { CallDispatcher } from '../dispatcher-calls.js';
import { CheckBack } from './check-back.js';
import { HalfBodies } from './half-bodies.js';
import {
  type Decision,
  type HalfRequest,
  type HalfResponse,
  type PrepareCall,
  type RespondHalf,
  UNAVAILABLE,
} from './half-calls.js';
import type { HalfEnvironment, HalfParts } from './half-environment.js';
import { HalfPublisher } from './half-publisher.js';
import {
  encodeHalfChange,
  type HalfChange,
  type HalfMessage,
  type OpenMessage,
  parseStored,
} from './half-records.js';
import { HalfReplay } from './half-replay.js';
import { HalfStore } from './half-store.js';

/** The approximate size of a message in a snapshot. */
const ENTRY_BYTES = 200;

export class HalfStateMachine implements DeltaStateMachine<HalfChange> {
  readonly kind = 'delta';
  readonly encode = encodeHalfChange;
  readonly bodies: HalfBodies;
  readonly committer: Committer;
  readonly #log: CoordinatorLog;
  readonly #store: HalfStore;
  readonly #replay: HalfReplay;
  readonly #parts: HalfParts;
  readonly #checkBack: CheckBack;
  readonly #publisher: HalfPublisher;

  constructor(
    log: CoordinatorLog,
    context: StateMachineContext<HalfChange>,
    environment: HalfEnvironment,
  ) {
    this.#log = log;
    this.#store = new HalfStore(environment.limits);
    this.bodies = new HalfBodies(log, context, this.#store);
    this.#replay = new HalfReplay(this.#store);
    const callDispatcher: CallDispatcher = (method, target, request, done) =>
      environment.callDispatcher(method, target, request, context.guard(done));
    const { bodies } = this;
    this.#parts = { ...environment, callDispatcher, context, store: this.#store, bodies };
    this.#checkBack = new CheckBack(this.#parts);
    this.#publisher = new HalfPublisher(this.#parts, (token) => this.committer.maybeFinish(token));
    this.committer = new Committer(log, this.#parts, (lane) => this.#publisher.start(lane));
  }

  /** Includes the bodies, because each snapshot copies them. */
  get liveBytes(): number {
    return this.#store.size * ENTRY_BYTES + this.#store.openBytes + this.#store.commits.sendBytes;
  }

  get liveRecords(): number {
    return this.liveBytes / ENTRY_BYTES;
  }

  get undecidedCount(): number {
    return this.#checkBack.undecidedCount;
  }

  get unpublishedCount(): number {
    return this.#store.open.size - this.undecidedCount;
  }

  get conflictCount(): number {
    return this.#replay.conflictCount;
  }

  replay(key: Uint8Array | null): void {
    this.#replay.apply(parseStored(key));
  }

  finishLoading(): boolean {
    this.#replay.finish();
    return true;
  }

  apply(changes: readonly HalfChange[]): null {
    for (const change of changes) this.#store.apply(change);
    return null;
  }

  snapshot(): Buffer {
    return this.#store.snapshot();
  }

  restore(snapshot: Buffer): void {
    this.#store.restore(snapshot);
  }

  activate(): void {
    for (const message of this.#store.open.values()) this.#checkBack.update(message);
    for (const topic of this.#store.unpublished.keys()) this.#publisher.start(topic);
    this.committer.activate();
  }

  tick(): void {
    this.#checkBack.tick();
    this.bodies.tick();
  }

  close(): void {
    this.#checkBack.close();
    this.#publisher.close();
    this.committer.close();
  }

  /** Returns a function that ends a long poll. */
  serve({ group, requester, call }: HalfRequest, respond: RespondHalf): (() => void) | undefined {
    if (call.kind === 'poll') return this.#checkBack.poll({ group, requester, call }, respond);
    const known = this.#store.find(group, call.id);
    const open = this.#store.findOpen(group, call.id);
    if (call.kind === 'prepare') {
      this.#prepare(group, call, known, respond);
    } else if (known === undefined || !this.#parts.mayWrite(requester, known.topic)) {
      this.#confirm({ kind: 'unknown' }, respond);
    } else if (call.kind === 'decide' && open?.state === 'prepared') {
      this.#decide(open, call.decision, respond);
    } else {
      this.#confirm(this.#statusOf(known), respond);
    }
    return undefined;
  }

  #prepare(
    group: string,
    { id, topic, partition, policy, body }: PrepareCall,
    known: HalfMessage | undefined,
    respond: RespondHalf,
  ): void {
    const bodyCrc = readBatchHeader(body, 0).crc;
    if (known !== undefined) {
      const isSame = known.topic === topic && known.bodyCrc === bodyCrc;
      return this.#confirm(isSame ? this.#statusOf(known) : { kind: 'conflict' }, respond);
    }
    const hasSpace = !this.#log.lacksSpace?.() && this.#store.hasSpace(group, body.length);
    if (!hasSpace) return respond({ kind: 'full' });
    const { clock, context, counts } = this.#parts;
    const serial = this.#log.logEndOffset;
    const preparedAtMs = clock.wallMs();
    const message: OpenMessage = {
      group,
      id,
      topic,
      partition,
      policy,
      serial,
      preparedAtMs,
      state: 'prepared',
      checks: 0,
      checkAtMs: preparedAtMs + policy.checkAfterMs,
      bodyCrc,
      bodyBytes: body.length,
      bodyOffset: serial,
    };
    const response = this.#statusOf(message);
    this.#checkBack.update(message);
    context.write([{ kind: 'prepare', message, body }], (error) => {
      if (error === null) counts.prepared++;
      respond(error === null ? response : UNAVAILABLE);
    });
  }

  #decide(message: OpenMessage, state: Decision, respond: RespondHalf): void {
    const { context, counts } = this.#parts;
    context.write([{ kind: 'decide', serials: [message.serial], state }], (error) => {
      if (error !== null) return respond(UNAVAILABLE);
      counts[state]++;
      if (state === 'committed') this.#publisher.start(message.topic);
      respond(this.#statusOf(message));
    });
    this.#checkBack.update(message);
  }

  #confirm(response: HalfResponse, respond: RespondHalf): void {
    this.#parts.context.confirm((isConfirmed) => respond(isConfirmed ? response : UNAVAILABLE));
  }

  #statusOf(message: HalfMessage): HalfResponse {
    const { group, id, topic, state, checks } = message;
    const isPublished = state === 'committed' && this.#store.findOpen(group, id) === undefined;
    const refusal = this.#publisher.refusals.get(message) ?? null;
    return { kind: 'status', status: { id, topic, state, checks, isPublished, refusal } };
  }
}
