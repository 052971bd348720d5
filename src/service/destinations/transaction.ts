/** Buffers a client's sends and settlements, and commits them in one call to `service.atomic`. */
import { groupBy } from '../../base/group-by.js';
import { COMMIT_BYTES_MAX, COMMIT_OPERATIONS_MAX } from '../../delivery/atomic/limits.js';
import type { CommitResult } from '../atomic/atomic-types.js';
import type { ClientSession } from './client-session.js';
import type { Consumer, Received, Settlement } from './consumer-types.js';
import type { Destination } from './destination.js';
import type { DestinationConsumer } from './destination-consumer.js';
import { asDestinationError, DestinationError } from './destination-error.js';
import type { Entry } from './entry.js';
import { UNCOMMITTED_BYTES_MAX } from './limits.js';
import type { Message } from './message.js';
import type { Copy, Sender } from './sender.js';

const ACK: Settlement = { kind: 'ack' };

export type TransactionHost = {
  readonly session: ClientSession;
  readonly sender: Sender;
  /** The connection's unfinished transactions. */
  readonly open: Set<Transaction>;
  /** Their buffered bytes together. */
  bytes: number;
};

type Settled = {
  readonly consumer: DestinationConsumer;
  readonly entry: Entry;
  readonly settlement: Settlement;
};

export class Transaction {
  readonly #host: TransactionHost;
  #copies: Copy[] = [];
  #settled: Settled[] = [];
  #bytes = 0;
  /** The first refusal, after which it can only roll back. */
  #failure: DestinationError | null = null;
  #state: 'open' | 'committing' | 'ended' = 'open';

  constructor(host: TransactionHost) {
    this.#host = host;
    host.open.add(this);
  }

  /** A refusal also fails the commit, because the client may not wait for this response. */
  send(destination: Destination, message: Message): void {
    this.#requireOpen();
    try {
      const copies = this.#host.sender.copiesOf(destination, message);
      const bytes = copies.reduce((sum, copy) => sum + copy.bytes, 0);
      this.#checkSpace(copies.length, bytes);
      if (this.#failure !== null) return;
      this.#copies.push(...copies);
      this.#bytes += bytes;
      this.#host.bytes += bytes;
    } catch (error) {
      const refusal = asDestinationError(error);
      this.#failure ??= refusal;
      throw refusal;
    }
  }

  /** An ack is part of the commit. Any other settlement applies after it. */
  settle(consumer: Consumer, received: Received, settlement = ACK): void {
    this.#requireOpen();
    const own = consumer as DestinationConsumer;
    const entry = own.transact(received);
    if (entry !== undefined) this.#settled.push({ consumer: own, entry, settlement });
  }

  async commit(): Promise<void> {
    this.#requireOpen();
    this.#state = 'committing';
    const result = await this.#commit().catch((error: unknown): CommitResult => {
      const { message } = asDestinationError(error);
      return { outcome: 'aborted', cause: 'invalid', message, areLeasesHeld: true };
    });
    const areLeasesHeld = result.outcome === 'aborted' && result.areLeasesHeld;
    this.#end((settled) => {
      if (!areLeasesHeld && isAtomic(settled)) return null;
      return result.outcome === 'committed' ? settled.settlement : 'restore';
    });
    if (result.outcome === 'committed') return;
    if (result.outcome === 'unknown') throw new DestinationError('unavailable', result.message);
    throw new DestinationError('rolled-back', `the transaction was rolled back: ${result.message}`);
  }

  /** No effect once the commit has started. */
  rollback(): void {
    if (this.#state === 'open') this.#end(() => 'restore');
  }

  async #commit(): Promise<CommitResult> {
    if (this.#failure !== null) throw this.#failure;
    const { sender, session } = this.#host;
    const sends = await sender.atomicSends(this.#copies);
    const atomic = this.#settled.filter(isAtomic);
    const acks = atomic.flatMap(({ entry }) => entry.held ?? []);
    const result = session.service.atomic.commit({ sends, acks });
    for (const { consumer, entry } of atomic) consumer.startCommit(entry);
    return result;
  }

  #end(endOf: (settled: Settled) => Settlement | 'restore' | null): void {
    this.#state = 'ended';
    this.#host.open.delete(this);
    this.#host.bytes -= this.#bytes;
    for (const [consumer, own] of groupBy(this.#settled, (settled) => settled.consumer)) {
      consumer.endTransaction(own.map((settled) => [settled.entry, endOf(settled)]));
    }
    this.#copies = [];
    this.#settled = [];
  }

  #checkSpace(count: number, bytes: number): void {
    const refuse = (message: string): never => {
      throw new DestinationError('resource-allocation', message);
    };
    if (this.#copies.length + this.#settled.length + count > COMMIT_OPERATIONS_MAX) {
      refuse(`a transaction may have at most ${COMMIT_OPERATIONS_MAX} sends and acks`);
    }
    if (this.#bytes + bytes > COMMIT_BYTES_MAX) {
      refuse(`a transaction may send at most ${COMMIT_BYTES_MAX} bytes`);
    }
    if (this.#host.bytes + bytes > UNCOMMITTED_BYTES_MAX) {
      refuse(`a connection's open transactions may hold at most ${UNCOMMITTED_BYTES_MAX} bytes`);
    }
  }

  #requireOpen(): void {
    if (this.#state === 'open') return;
    throw new DestinationError('illegal-state', 'the transaction has already ended');
  }
}

function isAtomic({ entry, settlement }: Settled): boolean {
  return entry.held !== null && settlement.kind === 'ack';
}
