/**
 * `service.atomic`: commits sends and acks together, for one session on any thread. Across any
 * crash, either every send is appended once and every ack is final, or nothing is sent and the
 * messages are delivered again. Work that is one Raft entry anyway skips the coordinator.
 */
import { LograftError } from '../../base/errors.js';
import { formatPartitionKey } from '../../base/partition-key.js';
import { printable } from '../../base/printable.js';
import { randomUuid } from '../../base/uuid.js';
import { FEATURE_LEVEL_QUEUES } from '../../control/image/records.js';
import type { PartitionAcks, PartitionSends } from '../../delivery/atomic/atomic-calls.js';
import { formatToken } from '../../delivery/atomic/commit-token.js';
import { COMMIT_OPERATIONS_MAX } from '../../delivery/atomic/limits.js';
import type { DispatcherError } from '../../delivery/dispatcher-calls.js';
import { recordChecksum } from '../../native/checksum.js';
import type { PartitionError } from '../../partition/access.js';
import { encodeBatch, type RecordInput } from '../../records/batch.js';
import { splitBatches } from '../../records/split-batches.js';
import type { Access } from '../access/access.js';
import type { Backend } from '../backend.js';
import { OUTAGE_MS_MAX } from '../delivery/limits.js';
import { deliveryOf, dispatcherError } from '../delivery/thread-delivery.js';
import { digestOf } from '../digest.js';
import { OrderedWriter, type WriteResult } from '../ordered-writer.js';
import { perThread } from '../per-thread.js';
import type { SessionQuota } from '../quota/session-quota.js';
import { heldRecord } from '../scheduled/held-record.js';
import type { Session } from '../session.js';
import type { AbortCause, AtomicWork, CommitResult } from './atomic-types.js';
import { checkSends, checkSpace, holdDelayed, type Lane, lanesOf } from './check-sends.js';
import { checkAcks, STALE_MESSAGE, type TakenAcks, takeAcks } from './commit-acks.js';
import { CommitRefused, causeOf } from './commit-refused.js';
import { CoordinatorClient, coordinatorFor } from './coordinator-client.js';

type Client = { readonly session: Session; readonly access: Access; readonly quota: SessionQuota };
type Thread = { readonly coordinators: CoordinatorClient; readonly writer: OrderedWriter };

const COMMITTED: CommitResult = { outcome: 'committed', isDuplicate: false };
const NO_SPACE = 'too many transactions are pending, or too few replicas have free disk space';
const NO_COORDINATOR = 'the transaction coordinator is unavailable';
const UNKNOWN: CommitResult = {
  outcome: 'unknown',
  message: `${NO_COORDINATOR}: the outcome is unknown`,
};
/** After these errors nothing was appended. */
const WRITE_REFUSALS: Partial<Record<PartitionError, AbortCause>> = {
  QUEUE_FULL: 'queue-full',
  MESSAGE_TOO_LARGE: 'too-large',
  INVALID_RECORD: 'invalid',
};

const threadOf = perThread(
  (backend: Backend): Thread => ({
    coordinators: new CoordinatorClient(backend),
    writer: new OrderedWriter(backend, (topicId) => {
      const { topicsById, subscriptionsByTopic } = backend.image();
      return topicsById.has(topicId) || subscriptionsByTopic.has(topicId);
    }),
  }),
);

export class AtomicCommits {
  readonly #backend: Backend;
  readonly #client: Client;

  constructor(backend: Backend, client: Client) {
    this.#backend = backend;
    this.#client = client;
  }

  /**
   * Never rejects. A commit resolves once its sends are in their logs and its acks are settled, or
   * after `FINISH_WAIT_MS` if a target is stuck. The outcome of a committed id is remembered until
   * {@link release}. A full coordinator drops those older than `OUTCOME_AGE_MS_MIN`.
   */
  async commit(work: AtomicWork): Promise<CommitResult> {
    let id: string | null = null;
    try {
      if (work.id !== undefined) id = this.#keyOf(work.id);
      return await this.#commit(id, work);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      const earlier = id === null ? null : await this.#outcomeOf(id);
      if (earlier === null) return aborted(causeOf(error), error.message, true);
      takeAcks(work.acks).end(false);
      return earlier;
    }
  }

  /** @throws AccessDenied, or LograftError TIMED_OUT, or INVALID_REQUEST below feature level 3 */
  async isCommitted(id: string): Promise<boolean> {
    const earlier = await this.#outcomeOf(this.#keyOf(id));
    if (earlier === UNKNOWN) throw new LograftError('TIMED_OUT', NO_COORDINATOR);
    return earlier !== null;
  }

  /** Forgets the outcome, so that the id can be used again. Throws like {@link isCommitted}. */
  async release(id: string): Promise<void> {
    const key = this.#keyOf(id);
    if (await threadOf(this.#backend).coordinators.forget(coordinatorFor(key), key)) return;
    throw new LograftError('TIMED_OUT', NO_COORDINATOR);
  }

  /** Throws only while nothing has changed. */
  async #commit(id: string | null, { sends, acks }: AtomicWork): Promise<CommitResult> {
    const backend = this.#backend;
    if (sends.length + acks.length > COMMIT_OPERATIONS_MAX) {
      const text = `a transaction may have at most ${COMMIT_OPERATIONS_MAX} sends and acks`;
      throw new CommitRefused('too-large', text);
    }
    const checked = checkSends(backend, this.#client.access, sends);
    checkAcks(acks);
    checkFeatureLevel(backend);
    for (const { bytes } of checked) this.#client.quota.charge('produce', bytes);
    const hasDelays = checked.some(({ delayMs }) => delayMs > 0);
    const lanes = lanesOf(hasDelays ? await holdDelayed(backend, checked) : checked);
    if (id === null && acks.length === 0 && !hasDelays && lanes.length <= 1) {
      const [lane] = lanes;
      if (lane === undefined) return COMMITTED;
      if (isOneBatch(lane)) return this.#append(lane);
    }
    const limited = lanes.filter(({ target }) => target.isLimited);
    if (limited.length > 0 || hasDelays) {
      await Promise.all(limited.map((lane) => checkSpace(backend, lane)));
      checkAcks(acks);
    }
    const taken = takeAcks(acks);
    const [only, other] = taken.partitions;
    const isOnePhase = id === null && lanes.length === 0 && only !== undefined && !other;
    const result = await (isOnePhase ? this.#ackAll(only) : this.#coordinate(id, lanes, taken));
    taken.end(result.outcome === 'committed' && !result.isDuplicate);
    return result;
  }

  async #append({ target, sends }: Lane): Promise<CommitResult> {
    const [record, ...rest] = sends.map((send) => send.record) as [RecordInput, ...RecordInput[]];
    const bytes = sends.reduce((sum, send) => sum + send.bytes, 0);
    const deadlineMs = this.#backend.clock.monotonicMs() + OUTAGE_MS_MAX;
    const key = { topicId: target.topicId, partition: target.partition };
    const { error, message } = await new Promise<WriteResult>((done) => {
      threadOf(this.#backend).writer.add(key, { record, rest, bytes, deadlineMs, done });
    });
    if (error === null) return COMMITTED;
    const text = `cannot send to ${printable(target.name)}: ${message ?? error}`;
    const cause = WRITE_REFUSALS[error];
    return cause === undefined ? { outcome: 'unknown', message: text } : aborted(cause, text, true);
  }

  async #ackAll({ target, leases }: PartitionAcks): Promise<CommitResult> {
    const response = await new Promise<boolean | DispatcherError>((done) => {
      deliveryOf(this.#backend).call('ackAll', target, { leases, isRetry: false }, done);
    });
    if (response === true) return COMMITTED;
    if (response === false) return aborted('stale-lease', STALE_MESSAGE, false);
    const { message } = dispatcherError(response);
    if (response === 'INDEFINITE') return { outcome: 'unknown', message };
    return aborted(response === 'UNAVAILABLE' ? 'unavailable' : 'stale-lease', message, false);
  }

  async #coordinate(id: string | null, lanes: Lane[], acks: TakenAcks): Promise<CommitResult> {
    const { coordinators } = threadOf(this.#backend);
    const uuid = randomUuid();
    const coordinator = coordinatorFor(id ?? uuid);
    const token = formatToken(coordinator, uuid);
    const sends = lanes.map(encodeLane);
    const call = { kind: 'commit', token, id, sends, acks: acks.partitions } as const;
    const { response, isInDoubt } = await coordinators.call(coordinator, call);
    if (response.kind === 'committed') {
      if (!isInDoubt) coordinators.forgetLater(token);
      return { outcome: 'committed', isDuplicate: response.isDuplicate };
    }
    if (response.kind === 'stale') return aborted('stale-lease', STALE_MESSAGE, false);
    // Without a coordinator, nothing is known about an earlier call with the same id.
    if (isInDoubt || (id !== null && response.kind === 'refused')) return UNKNOWN;
    const text = response.kind === 'full' ? NO_SPACE : NO_COORDINATOR;
    return aborted('unavailable', text, false);
  }

  /** Null if no commit with this id is remembered. */
  async #outcomeOf(id: string): Promise<CommitResult | null> {
    const { coordinators } = threadOf(this.#backend);
    const { response } = await coordinators.call(coordinatorFor(id), { kind: 'describe', id });
    if (response.kind === 'committed') return { outcome: 'committed', isDuplicate: true };
    return response.kind === 'absent' ? null : UNKNOWN;
  }

  /** An id takes space in a coordinator, so it needs the same permission as a producer id. */
  #keyOf(id: string): string {
    const { access, session } = this.#client;
    if (!access.allowsAny('WRITE', 'TOPIC')) access.require('IDEMPOTENT_WRITE', 'CLUSTER');
    checkFeatureLevel(this.#backend);
    return idKeyOf(session.principal, id);
  }
}

/** Coordinators store this, so it must never change. */
export function idKeyOf(principal: string | null, id: string): string {
  return digestOf(principal, id);
}

function checkFeatureLevel(backend: Backend): void {
  if (backend.image().featureLevel >= FEATURE_LEVEL_QUEUES) return;
  if (!backend.isCurrent()) throw new LograftError('TIMED_OUT', 'this node is starting');
  const text = `transactions need feature level ${FEATURE_LEVEL_QUEUES}: upgrade all nodes`;
  throw new LograftError('INVALID_REQUEST', text);
}

function isOneBatch({ target, sends }: Lane): boolean {
  const records = sends.map(({ record }) => record);
  const batches = splitBatches(records, target.batchBytesMax);
  return Array.isArray(batches) && batches.length === 1;
}

function encodeLane({ target, sends }: Lane): PartitionSends {
  const bodies = sends.map(({ record }) =>
    encodeBatch({ records: [heldRecord(target, record, 0, 0)] }, recordChecksum),
  );
  return { lane: formatPartitionKey(target), bodies };
}

function aborted(cause: AbortCause, message: string, areLeasesHeld: boolean): CommitResult {
  return { outcome: 'aborted', cause, message, areLeasesHeld };
}
