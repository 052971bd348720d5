/**
 * Sends one connection's messages, in call order per destination. A send that has to create its
 * queue holds up the later ones.
 */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { WallMs } from '../../base/units.js';
import type { Queue } from '../../control/image/topology/topology-types.js';
import { GROUP_HEADER, lastHeader } from '../../delivery/attributes.js';
import { partitionOfKey } from '../../records/partitioner.js';
import type { AtomicSend } from '../atomic/atomic-types.js';
import { AuthorizedSend } from '../atomic/authorized-send.js';
import { QUEUE_DELETED, type WriteResult } from '../ordered-writer.js';
import type { PubSub } from '../pubsub/pubsub.js';
import { queueWriterOf, WRITE_TIMEOUT_MS } from '../queue-writer.js';
import { ANONYMOUS } from '../session.js';
import type { ClientSession } from './client-session.js';
import {
  type Destination,
  describe,
  hasWildcard,
  invalid,
  isAdvisory,
  isTemporary,
  partsOf,
  virtualTopicOf,
} from './destination.js';
import {
  asDestinationError,
  DestinationError,
  type DestinationReason,
} from './destination-error.js';
import { InFlight } from './in-flight.js';
import {
  BODY_BYTES_MAX,
  COPIES_BYTES_MAX,
  COPIES_MAX,
  PROPERTIES_MAX,
  RECORD_BYTES_MAX,
  RECORD_OVERHEAD_BYTES,
  UNCONFIRMED_BYTES_MAX,
} from './limits.js';
import type { Message } from './message.js';
import { ensureQueue, existingQueue, resourceOf } from './queue-catalog.js';
import { type MessageRecord, recordOf } from './record-mapping.js';
import { scheduleOf } from './schedule.js';
import { queueOf } from './temporaries.js';
import { isTopic, logNameOf } from './topic-names.js';

/** After any other error the record may have been appended. */
const REFUSALS: Partial<Record<NonNullable<WriteResult['error']>, DestinationReason>> = {
  QUEUE_FULL: 'resource-allocation',
  STORAGE_FULL: 'resource-allocation',
  MESSAGE_TOO_LARGE: 'invalid-message',
  INVALID_RECORD: 'invalid-message',
};

export type SendDone = (error: DestinationError | null) => void;

/** One authorized record for one destination that is no composite. */
export type Copy = {
  readonly destination: Destination;
  readonly record: MessageRecord;
  readonly dueAtMs: WallMs | null;
  readonly bytes: number;
};

type Pending = { readonly copy: Copy; readonly done: SendDone };

export class Sender {
  readonly inFlight = new InFlight();
  readonly #session: ClientSession;
  readonly #senderId: () => string;
  readonly #user: string | null;
  /** Starts with the send whose destination is being created. */
  #waiting: Pending[] = [];
  #unconfirmedBytes = 0;
  readonly #whenReady: (() => void)[] = [];

  constructor(session: ClientSession, senderId: () => string) {
    const { principal } = session.service.session;
    this.#session = session;
    this.#senderId = senderId;
    this.#user = principal === ANONYMOUS ? null : (principal?.slice('User:'.length) ?? null);
  }

  get isBackedUp(): boolean {
    const { quota } = this.#session.service;
    return this.#unconfirmedBytes > UNCONFIRMED_BYTES_MAX || quota.throttleMs('produce') > 0;
  }

  whenReady(then: () => void): void {
    if (this.#unconfirmedBytes > UNCONFIRMED_BYTES_MAX) return void this.#whenReady.push(then);
    const { clock, quota } = this.#session.service;
    const pauseMs = quota.pauseMs('produce');
    if (pauseMs === 0) clock.soon(then);
    else clock.after(pauseMs, () => this.whenReady(then));
  }

  /** Validates and authorizes a send. Throws. */
  copiesOf(destination: Destination, message: Message): Copy[] {
    const { backend, service } = this.#session;
    const parts = this.#authorizedParts(destination);
    const nowMs = backend.clock.wallMs();
    const scheduled = scheduleOf(message, nowMs);
    if (message.properties.size > PROPERTIES_MAX) {
      throw tooLarge(`a message may have at most ${PROPERTIES_MAX} properties`);
    }
    if (parts.length * scheduled.dueTimesMs.length > COPIES_MAX) {
      throw tooLarge(`a send may make at most ${COPIES_MAX} copies`);
    }
    const isTyped = service.session.listener.protocol === 'openwire';
    const user = this.#user;
    const copies: Copy[] = [];
    let bytes = 0;
    for (const part of parts) {
      const sender = isTopic(part) ? this.#senderId() : null;
      scheduled.dueTimesMs.forEach((dueAtMs, i) => {
        const isRepeat = i > 0;
        const envelope = { destination: part, user, sender, isTyped, nowMs, dueAtMs, isRepeat };
        const copy = copyOf(part, recordOf(scheduled.message, envelope), dueAtMs);
        bytes += copy.bytes;
        if (bytes > COPIES_BYTES_MAX) {
          throw tooLarge(`the copies of a send may have at most ${COPIES_BYTES_MAX} bytes`);
        }
        copies.push(copy);
      });
    }
    return copies;
  }

  /** Like {@link copiesOf}, for a record of another mapping. */
  copiesOfRecord(destination: Destination, record: MessageRecord): Copy[] {
    return this.#authorizedParts(destination).map((part) => copyOf(part, record, null));
  }

  /** Calls `done` once, with the first error, and never before it returns. */
  send(plan: () => readonly Copy[], done: SendDone): void {
    const { clock, boundary } = this.#session.service;
    const end = this.inFlight.start();
    const finish = (error: DestinationError | null): void => {
      boundary.run(() => done(error));
      end();
    };
    let copies: readonly Copy[];
    try {
      copies = plan();
    } catch (error) {
      // A bug is thrown again, and must not leave the connection's close waiting.
      if (!(error instanceof DestinationError || error instanceof LograftError)) end();
      const refusal = asDestinationError(error);
      return clock.soon(() => finish(refusal));
    }
    let left = copies.length;
    let failure: DestinationError | null = null;
    for (const copy of copies) {
      this.#unconfirmedBytes += copy.bytes;
      this.#enqueue(copy, (error) => {
        failure ??= error;
        this.#release(copy.bytes);
        if (--left === 0) finish(failure);
      });
    }
  }

  /** Authorizes a destination, and creates what is missing. */
  async prepare(destination: Destination): Promise<void> {
    for (const part of this.#authorizedParts(destination)) await this.#create(part);
  }

  /** Waits for the earlier sends, so that a transaction does not overtake them. */
  async atomicSends(copies: readonly Copy[]): Promise<AtomicSend[]> {
    await this.inFlight.finished();
    const sends: AtomicSend[] = [];
    for (const { destination, record, dueAtMs } of copies) {
      if (!this.#exists(destination)) await this.#create(destination);
      const authorize = () => this.#authorize(destination);
      authorize();
      if (isTopic(destination)) {
        const publication = { ...record, name: logNameOf(destination) };
        sends.push(this.#pubsubFor(destination).authorizedSend(publication, dueAtMs ?? undefined));
      } else {
        const key = this.#partitionOf(existingQueue(this.#session, destination), record);
        sends.push(new AuthorizedSend(key, { record }, authorize));
      }
    }
    return sends;
  }

  #authorizedParts(destination: Destination): Destination[] {
    const parts = partsOf(destination);
    for (const part of parts) {
      if (hasWildcard(part)) throw invalid(part, 'only a consumer may use wildcards');
      if (isAdvisory(part)) throw invalid(part, 'advisory topics are reserved');
      const topic = virtualTopicOf(part);
      if (topic !== null) throw invalid(part, `send to its virtual topic, ${describe(topic)}`);
      this.#authorize(part);
    }
    return parts;
  }

  #authorize(destination: Destination): void {
    const { backend, service } = this.#session;
    if (destination.kind === 'topic') return service.pubsub.requireWrite(logNameOf(destination));
    if (!service.access.isUnrestricted) {
      service.access.require('WRITE', 'TOPIC', resourceOf(backend.image(), destination));
    }
    if (isTemporary(destination)) existingQueue(this.#session, destination);
  }

  /** A temporary topic has been authorized by its own name. */
  #pubsubFor({ kind }: Destination): PubSub {
    return (kind === 'topic' ? this.#session.service : this.#session.node).pubsub;
  }

  #exists(destination: Destination): boolean {
    if (isTopic(destination)) return this.#pubsubFor(destination).isOpen;
    const { backend } = this.#session;
    return isTemporary(destination) || queueOf(backend.image(), destination) !== undefined;
  }

  async #create(destination: Destination): Promise<void> {
    if (isTopic(destination)) await this.#pubsubFor(destination).open();
    else if (destination.kind === 'queue') await ensureQueue(this.#session, destination.name);
  }

  #enqueue(copy: Copy, done: SendDone): void {
    if (this.#waiting.length === 0 && this.#exists(copy.destination)) this.#write(copy, done);
    else if (this.#waiting.push({ copy, done }) === 1)
      this.#session.service.boundary.watch(this.#createAndWrite());
  }

  async #createAndWrite(): Promise<void> {
    // Each waiting send would otherwise repeat an attempt that has timed out.
    const failures = new Map<string, DestinationError>();
    for (const { copy, done } of this.#waiting) {
      const name = describe(copy.destination);
      if (!failures.has(name) && !this.#exists(copy.destination)) {
        await this.#create(copy.destination).catch((error: unknown) => {
          failures.set(name, asDestinationError(error));
        });
      }
      const failure = failures.get(name);
      if (failure === undefined) this.#write(copy, done);
      else done(failure);
    }
    this.#waiting = [];
  }

  #write(copy: Copy, done: SendDone): void {
    try {
      if (isTopic(copy.destination)) this.#publish(copy, done);
      else this.#append(copy, done);
    } catch (error) {
      const refusal = asDestinationError(error);
      this.#session.backend.clock.soon(() => done(refusal));
    }
  }

  #publish({ destination, record: { value, headers }, dueAtMs }: Copy, done: SendDone): void {
    const name = logNameOf(destination);
    const finish = (error: unknown): void => {
      if (!(error instanceof LograftError) || error.code !== 'INVALID_REQUEST') {
        return done(error === null ? null : asDestinationError(error));
      }
      done(new DestinationError('invalid-message', error.message));
    };
    if (dueAtMs === null) {
      return this.#pubsubFor(destination).publish({ name, value, headers }, finish);
    }
    const record = { key: name, value, headers };
    this.#session.node.scheduled
      .publish({ topic: this.#session.node.pubsub.logName, partition: 0, record, dueAtMs })
      .then(() => done(null), finish);
  }

  #append({ destination, record, bytes }: Copy, done: SendDone): void {
    const { backend, service } = this.#session;
    const { key = null, value, headers } = record;
    const target = this.#partitionOf(existingQueue(this.#session, destination), record);
    service.quota.charge('produce', bytes - RECORD_OVERHEAD_BYTES);
    queueWriterOf(backend).add(target, {
      record: { key, value, headers, timestamp: backend.clock.wallMs() },
      bytes: bytes - RECORD_OVERHEAD_BYTES,
      deadlineMs: backend.clock.monotonicMs() + WRITE_TIMEOUT_MS,
      done: (result) => done(writeError(destination, result)),
    });
  }

  /** Only an adopted topic has several. A connection keeps to one, and so keeps its order. */
  #partitionOf({ topicId }: Queue, { key, headers }: MessageRecord): PartitionKey {
    const count = this.#session.backend.image().topicsById.get(topicId)?.partitions.length ?? 1;
    if (count === 1) return { topicId, partition: 0 };
    const bytes = lastHeader(headers, GROUP_HEADER) ?? key ?? Buffer.from(this.#senderId());
    return { topicId, partition: partitionOfKey(bytes, count) };
  }

  #release(bytes: number): void {
    this.#unconfirmedBytes -= bytes;
    if (this.#whenReady.length === 0 || this.#unconfirmedBytes > UNCONFIRMED_BYTES_MAX / 2) return;
    for (const then of this.#whenReady.splice(0)) this.whenReady(then);
  }
}

function copyOf(destination: Destination, record: MessageRecord, dueAtMs: WallMs | null): Copy {
  let bytes = record.value?.length ?? 0;
  if (bytes > BODY_BYTES_MAX) throw tooLarge(`a body may have at most ${BODY_BYTES_MAX} bytes`);
  bytes += record.key?.length ?? 0;
  for (const { key, value } of record.headers) {
    bytes += Buffer.byteLength(key) + (value?.length ?? 0);
  }
  if (bytes <= RECORD_BYTES_MAX) {
    return { destination, record, dueAtMs, bytes: bytes + RECORD_OVERHEAD_BYTES };
  }
  throw tooLarge(`a message may have at most ${RECORD_BYTES_MAX} bytes with its properties`);
}

function tooLarge(limit: string): DestinationError {
  return new DestinationError('invalid-message', limit);
}

function writeError(destination: Destination, result: WriteResult): DestinationError | null {
  if (result === QUEUE_DELETED) return invalid(destination, 'it has been deleted');
  const { error, message } = result;
  if (error === null) return null;
  const text = `cannot send to ${describe(destination)}: ${message ?? error}`;
  return new DestinationError(REFUSALS[error] ?? 'unavailable', text);
}
