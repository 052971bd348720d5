/**
 * The local transactions of a connection. Their sends and acks get no response, so any failure
 * among them makes the commit roll back.
 *
 * After a reconnect the failover transport replays a transaction's sends, but not its acks. The
 * client then rolls back, unless it had already entered `commit`. That commit would be partial, so
 * the first transaction of a session with restored consumers rolls back if it has only sends.
 */
import type { Consumer } from '../../service/destinations/consumer-types.js';
import type { DestinationClient } from '../../service/destinations/destination-client.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import type { Transaction } from '../../service/destinations/transaction.js';
import {
  type KindOf,
  type Structure,
  TRANSACTION_OPERATIONS,
  type WireMessage,
} from './codec/structures.js';
import { required, unsupported } from './errors.js';
import type { Link } from './link.js';
import { toDestination, toMessage } from './message-mapping.js';

type TransactionId = Structure<KindOf<'transactionId'>> | null;

export type OpenTransaction = {
  readonly work: Transaction;
  /** Why it cannot commit. */
  failure: string | null;
  /** Null until it has sent or acknowledged a message. */
  sessionId: number | null;
  readonly acks: { readonly consumer: Consumer; readonly sequence: number }[];
};

const RESTORED_SESSIONS_MAX = 65_536;

export class Transactions {
  readonly #client: DestinationClient;
  readonly #link: Link;
  readonly #open = new Map<number, OpenTransaction>();
  /** Sessions with restored consumers that have not ended a transaction since. */
  readonly #restored = new Set<number>();

  constructor(client: DestinationClient, link: Link) {
    this.#client = client;
    this.#link = link;
  }

  onConsumerRestored({ consumerId }: Structure<'ConsumerInfo'>): void {
    if (consumerId === null || this.#restored.size >= RESTORED_SESSIONS_MAX) return;
    this.#restored.add(consumerId.sessionId);
  }

  /** Returns a promise for a commit. */
  control({ transactionId, operation }: Structure<'TransactionInfo'>): Promise<void> | void {
    const { begin, commit, rollback } = TRANSACTION_OPERATIONS;
    if (operation !== begin && operation !== commit && operation !== rollback) throw noXa();
    const key = keyOf(transactionId);
    const open = this.#open.get(key);
    if (operation === begin) {
      if (open !== undefined) return;
      const work = this.#client.begin();
      this.#open.set(key, { work, failure: null, sessionId: null, acks: [] });
      return;
    }
    this.#open.delete(key);
    const isRestored = open?.sessionId != null && this.#restored.delete(open.sessionId);
    if (operation === rollback) return open?.work.rollback();
    if (open === undefined) throw notOpen(key);
    if (isRestored && open.acks.length === 0) open.failure ??= 'a failover may have lost its acks';
    if (open.failure === null) return this.#commit(open);
    open.work.rollback();
    throw new DestinationError('rolled-back', `transaction ${key} rolled back: ${open.failure}`);
  }

  get(id: TransactionId): OpenTransaction {
    const key = keyOf(id);
    const open = this.#open.get(key);
    if (open === undefined) throw notOpen(key);
    return open;
  }

  send(wire: WireMessage): void {
    const open = this.get(wire.transactionId);
    open.sessionId = wire.producerId?.sessionId ?? null;
    try {
      open.work.send(toDestination(wire.destination), toMessage(wire));
    } catch (error) {
      open.failure ??= (error as Error).message;
      throw error;
    }
  }

  /** For a lost message whose transaction is unknown. */
  failAll(reason: string): void {
    for (const open of this.#open.values()) open.failure ??= reason;
  }

  /**
   * After a failed commit the client redelivers from its own copies. If the broker has taken the
   * messages back, only a new connection keeps the application from getting both.
   */
  async #commit({ work, acks }: OpenTransaction): Promise<void> {
    try {
      await work.commit();
    } catch (error) {
      const isHeld = acks.every(({ consumer, sequence }) => consumer.unsettled.has(sequence));
      if (!isHeld && error instanceof DestinationError) {
        this.#link.close(new DestinationError('unavailable', error.message));
      }
      throw error;
    }
  }
}

function keyOf(id: TransactionId): number {
  const known = required(id, 'transaction id');
  if (known.kind === 'XaTransactionId') throw noXa();
  return known.value;
}

function noXa(): DestinationError {
  return unsupported('XA transactions');
}

function notOpen(key: number): DestinationError {
  return new DestinationError('rolled-back', `transaction ${key} is not open`);
}
