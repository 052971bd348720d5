/** The sends of a connection, and the windows that limit its producers' asynchronous ones. */
import type { DestinationClient } from '../../service/destinations/destination-client.js';
import { type Draft, keyOf, type Structure, type WireMessage } from './codec/structures.js';
import { required, tooMany } from './errors.js';
import type { Link } from './link.js';
import { toDestination, toMessage } from './message-mapping.js';
import type { Transactions } from './transactions.js';

const WINDOWS_MAX = 65_536;
/** What the client adds to a message's content and properties when it charges its window. */
const MESSAGE_OVERHEAD_BYTES = 1024;

export class Producers {
  readonly #client: DestinationClient;
  readonly #link: Link;
  readonly #transactions: Transactions;
  /** The session of each producer that has a window. Other producers need no state. */
  readonly #windowed = new Map<string, number>();

  constructor(client: DestinationClient, link: Link, transactions: Transactions) {
    this.#client = client;
    this.#link = link;
    this.#transactions = transactions;
  }

  add({ producerId, destination, windowSize }: Structure<'ProducerInfo'>): Promise<void> | void {
    if (windowSize > 0) {
      if (this.#windowed.size >= WINDOWS_MAX) throw tooMany('producer windows', WINDOWS_MAX);
      const id = required(producerId, 'producer id');
      this.#windowed.set(keyOf(id), id.sessionId);
    }
    if (destination !== null) return this.#client.prepareSend(toDestination(destination));
  }

  remove(id: Structure<'ProducerId'>): void {
    this.#windowed.delete(keyOf(id));
  }

  removeSession(sessionId: number): void {
    for (const [key, session] of this.#windowed) {
      if (session === sessionId) this.#windowed.delete(key);
    }
  }

  /** Responds by itself. */
  send(wire: WireMessage): void {
    const respond = this.#link.defer(wire);
    const ack = this.#windowAck(wire);
    const done = (error: unknown): void => {
      if (ack !== null) this.#link.send(ack);
      respond(error);
    };
    try {
      if (wire.transactionId === null) {
        return this.#client.send(toDestination(wire.destination), toMessage(wire), done);
      }
      this.#transactions.send(wire);
    } catch (error) {
      return done(error);
    }
    done(null);
  }

  #windowAck({ producerId, isResponseRequired, content, properties }: WireMessage): Draft | null {
    if (isResponseRequired || producerId === null || this.#windowed.size === 0) return null;
    if (!this.#windowed.has(keyOf(producerId))) return null;
    const size = MESSAGE_OVERHEAD_BYTES + (content?.length ?? 0) + (properties?.length ?? 0);
    return { kind: 'ProducerAck', producerId, size };
  }
}
