/**
 * Publishes one session's messages to the shared log, in order.
 *
 * A retained copy is stored before the message is appended. A new subscriber first joins the log
 * and then looks up the copies, so it gets the last value one way or the other.
 */
import { LograftError } from '../../base/errors.js';
import type { WallMs } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { checkPublishHeaders } from '../../delivery/attributes.js';
import { nameError } from '../../delivery/filter/topic-patterns.js';
import { RETAINED_BYTES_MAX } from '../../delivery/retained/limits.js';
import type { RetainedChange } from '../../delivery/retained/retained-calls.js';
import { recordChecksum } from '../../native/checksum.js';
import type { PartitionError } from '../../partition/access.js';
import { encodeBatch, type RecordInput } from '../../records/batch.js';
import type { Access } from '../access/access.js';
import type { SessionService } from '../delivery/subscriber.js';
import { QUEUE_DELETED, type WriteResult } from '../ordered-writer.js';
import { resourceOf } from './name-rules.js';
import type { Publication, PublishDone } from './pubsub-types.js';
import type { ThreadPubsub } from './thread-pubsub.js';

const PUBLISH_TIMEOUT_MS = 30_000;
const PENDING_BYTES_MAX = 256 << 20;
/** Charged per message, which also bounds their number. */
const PENDING_OVERHEAD_BYTES = 256;
const ERROR_CODES: Partial<Record<PartitionError, LograftError['code']>> = {
  MESSAGE_TOO_LARGE: 'INVALID_REQUEST',
  INVALID_RECORD: 'INVALID_REQUEST',
  INVALID_TIMESTAMP: 'INVALID_REQUEST',
  QUEUE_FULL: 'STORAGE_FULL',
  STORAGE_FULL: 'STORAGE_FULL',
};

export class TopicPublisher {
  readonly #thread: ThreadPubsub;
  readonly #service: SessionService;
  /** Resolves once the newest publish that has to wait is with the writer. Null if none waits. */
  #last: Promise<void> | null = null;

  constructor(thread: ThreadPubsub, service: SessionService) {
    this.#thread = thread;
    this.#service = service;
  }

  publish(publication: Publication, done: PublishDone): void {
    const thread = this.#thread;
    let topic: TopicImage | null;
    try {
      checkPublication(this.#service.access, publication);
      topic = thread.log.find();
      if (thread.pendingBytes >= PENDING_BYTES_MAX) {
        throw new LograftError('STORAGE_FULL', 'too many messages wait to be stored');
      }
    } catch (error) {
      const refusal = expected(error);
      return this.#service.boundary.clock.soon(() => done(refusal));
    }
    const bytes = bytesOf(publication);
    const record = recordOf(publication, thread.backend.clock.wallMs());
    this.#service.quota.charge('produce', bytes);
    thread.pendingBytes += bytes + PENDING_OVERHEAD_BYTES;
    const finish: PublishDone = this.#service.boundary.guard((error) => {
      thread.pendingBytes -= bytes + PENDING_OVERHEAD_BYTES;
      done(error);
    });
    if (topic !== null && this.#last === null && !publication.isRetained) {
      return this.#append(topic, record, bytes, finish);
    }
    const stored = publication.isRetained && this.retain(publication);
    const ready = Promise.all([thread.log.open(), stored]).then(([log]) => log, expected);
    const last = Promise.all([ready, this.#last]).then(([log]) => {
      if (this.#last === last) this.#last = null;
      if (log instanceof LograftError) finish(log);
      else this.#append(log, record, bytes, finish);
    });
    this.#last = last;
    this.#service.boundary.watch(last);
  }

  /** The caller has checked the publication. */
  async retain(publication: Publication): Promise<void> {
    if (bytesOf(publication) > RETAINED_BYTES_MAX) {
      const text = `a retained message may have at most ${RETAINED_BYTES_MAX} bytes`;
      throw new LograftError('INVALID_REQUEST', text);
    }
    const change = retainedChangeOf(publication, this.#thread.backend.clock.wallMs());
    const { kind } = await this.#thread.callRetained({ kind: 'set', ...change });
    if (kind !== 'full') return;
    const text = 'too many messages are retained, or too few replicas have free disk space';
    throw new LograftError('STORAGE_FULL', text);
  }

  #append({ topicId }: TopicImage, record: RecordInput, bytes: number, done: PublishDone): void {
    const deadlineMs = this.#thread.backend.clock.monotonicMs() + PUBLISH_TIMEOUT_MS;
    const write = {
      record,
      bytes,
      deadlineMs,
      publisher: this,
      done: (result: WriteResult) => done(errorOf(result)),
    };
    this.#thread.writer.add({ topicId, partition: 0 }, write);
  }
}

/** @throws AccessDenied, or LograftError INVALID_REQUEST or TIMED_OUT */
export function checkPublication(access: Access, { name, headers }: Publication): void {
  const error = nameError(name);
  if (error !== null) throw new LograftError('INVALID_REQUEST', error);
  if (!access.isUnrestricted) access.require('WRITE', 'TOPIC', resourceOf(name));
  checkPublishHeaders(headers);
}

/** An empty message deletes the retained one. */
export function retainedChangeOf(publication: Publication, nowMs: WallMs): RetainedChange {
  const { name, value } = publication;
  const records = [recordOf(publication, nowMs)];
  return { name, body: value?.length ? encodeBatch({ records }, recordChecksum) : null };
}

function recordOf({ name, value, headers }: Publication, timestamp: WallMs): RecordInput {
  return { key: name, value, headers, timestamp };
}

/** Close to the encoded size. */
function bytesOf({ name, value, headers }: Publication): number {
  let bytes = Buffer.byteLength(name) + (value?.length ?? 0);
  for (const header of headers) bytes += 2 + header.key.length + (header.value?.length ?? 0);
  return bytes;
}

function errorOf(result: WriteResult): LograftError | null {
  if (result === QUEUE_DELETED) return new LograftError('TIMED_OUT', 'the shared log was deleted');
  const { error, message } = result;
  if (error === null) return null;
  const code = ERROR_CODES[error] ?? 'TIMED_OUT';
  return new LograftError(code, `publishing the message failed: ${message ?? error}`);
}

function expected(error: unknown): LograftError {
  if (error instanceof LograftError) return error;
  throw error;
}
