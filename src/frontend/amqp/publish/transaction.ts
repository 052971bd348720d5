/** The publishes that wait for tx.commit. The channels of a connection share one memory limit. */
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import type { RoutedMessage } from '../../../service/amqp/routed-publisher.js';
import type { Connection } from '../handler.js';

const UNCOMMITTED_BYTES_MAX = 128 * 1024 * 1024;
/** Estimates of the objects around a message, which also bound their number. */
const MESSAGE_OVERHEAD_BYTES = 1_024;
const ENTRY_OVERHEAD_BYTES = 128;

type Publish = { readonly routed: RoutedMessage; readonly isMandatory: boolean };

const budgets = new WeakMap<Connection, { bytes: number }>();

export class Transaction {
  readonly #used: { bytes: number };
  #publishes: Publish[] = [];
  #bytes = 0;

  constructor(connection: Connection) {
    this.#used = budgets.get(connection) ?? { bytes: 0 };
    budgets.set(connection, this.#used);
  }

  /** Throws AmqpError PRECONDITION_FAILED at the limit. */
  add(routed: RoutedMessage, isMandatory: boolean): void {
    const entries = routed.targets.length + routed.headers.length;
    const bytes = routed.bytes + MESSAGE_OVERHEAD_BYTES + entries * ENTRY_OVERHEAD_BYTES;
    if (this.#used.bytes + bytes > UNCOMMITTED_BYTES_MAX) {
      const detail = `the connection's uncommitted publishes exceed ${UNCOMMITTED_BYTES_MAX} bytes`;
      throw new AmqpError('PRECONDITION_FAILED', detail);
    }
    this.#used.bytes += bytes;
    this.#bytes += bytes;
    this.#publishes.push({ routed, isMandatory });
  }

  /** Returns the publishes and starts the next transaction. */
  end(): readonly Publish[] {
    const publishes = this.#publishes;
    this.#used.bytes -= this.#bytes;
    this.#bytes = 0;
    this.#publishes = [];
    return publishes;
  }
}
