/**
 * The publishing side of a channel. A failed publish is reported by a nack in confirm mode, by
 * tx.commit in a transaction, and otherwise by closing the connection, unless the queue was full
 * or deleted.
 */
import type { WorkBudget } from '../../../base/work-budget.js';
import { AmqpError, REPLY_CODES } from '../../../protocol/amqp/amqp-error.js';
import type { AmqpMessage } from '../../../service/amqp/message.js';
import type { WriteResult } from '../../../service/ordered-writer.js';
import type { RoutedMessage, RoutedPublisher } from '../../../service/amqp/routed-publisher.js';
import type { Channel } from '../handler.js';
import { Confirms } from './confirms.js';
import { Transaction } from './transaction.js';

const NO_CONTROLLER: WriteResult = {
  error: 'TIMED_OUT',
  message: 'this node cannot reach the controller, so its bindings may be out of date',
};
/** What a message in flight costs for each of its queues. */
const TARGET_BYTES = 64;

/** After a message with more routing work than this, its connection takes turns with others. */
const COSTLY_STEPS = 20_000;

const costlyConnections = new WeakSet<Channel['connection']>();

export class Publisher {
  readonly #channel: Channel;
  readonly #router: RoutedPublisher;
  /** Invariant: at most one of the two is set. */
  #confirms: Confirms | null = null;
  #transaction: Transaction | null = null;
  #hasTransactionFailed = false;
  #inFlight = 0;
  readonly #idleWaiters: (() => void)[] = [];

  constructor(channel: Channel) {
    this.#channel = channel;
    this.#router = channel.service.routedPublisher(channel.vhost);
  }

  get isTransactional(): boolean {
    return this.#transaction !== null;
  }

  /** The channel's later commands must wait for a returned promise. */
  publish(message: AmqpMessage, isMandatory: boolean): Promise<void> | void {
    if (this.#router.canRoute(message)) return this.#route(message, isMandatory);
    return this.#router.catchUp().then((isCurrent) => {
      if (isCurrent) return this.#route(message, isMandatory);
      this.#fail(this.#confirms?.nextTag(), NO_CONTROLLER);
    });
  }

  selectConfirms(): void {
    if (this.#transaction !== null) throw refusal('cannot switch from tx to confirm mode');
    this.#confirms ??= new Confirms(this.#channel);
  }

  selectTx(): void {
    if (this.#confirms !== null) throw refusal('cannot switch from confirm to tx mode');
    this.#transaction ??= new Transaction(this.#channel.connection);
  }

  /** As on RabbitMQ, a commit that fails may have published some of its messages. */
  async commitTx(): Promise<void> {
    const publishes = this.#endTransaction();
    if (!this.#hasTransactionFailed) {
      for (const { routed, isMandatory } of publishes) this.#write(routed, isMandatory);
    }
    await this.drain();
    if (this.#hasTransactionFailed) throw refusal('partial tx completion');
  }

  rollbackTx(): void {
    this.#endTransaction();
    this.#hasTransactionFailed = false;
  }

  /** Waits until every publish in flight has its outcome, and sends the confirms. */
  drain(): Promise<void> | undefined {
    if (this.#inFlight === 0) return void this.#confirms?.flush();
    return new Promise((resolve) => this.#idleWaiters.push(resolve));
  }

  close(): void {
    this.#transaction?.end();
  }

  #route(message: AmqpMessage, isMandatory: boolean): Promise<void> | void {
    const { connection, service } = this.#channel;
    if (costlyConnections.has(connection)) {
      const routing = service.turns.run((budget) => {
        this.#routeNow(message, isMandatory, budget);
        return true;
      });
      return routing instanceof Promise ? routing.then(() => {}) : undefined;
    }
    const budget = { left: COSTLY_STEPS };
    try {
      this.#routeNow(message, isMandatory, budget);
    } finally {
      if (budget.left < 0) costlyConnections.add(connection);
    }
  }

  #routeNow(message: AmqpMessage, isMandatory: boolean, budget: WorkBudget): void {
    const routed = this.#router.route(message, budget);
    if (this.#transaction === null) this.#write(routed, isMandatory);
    else this.#transaction.add(routed, isMandatory);
  }

  #write(routed: RoutedMessage, isMandatory: boolean): void {
    const { connection } = this.#channel;
    const tag = this.#confirms?.nextTag();
    const bytes = routed.bytes + routed.targets.length * TARGET_BYTES;
    if (isMandatory && routed.targets.length === 0) this.#return(routed.message);
    this.#inFlight++;
    connection.hold(bytes);
    const done = (failure: WriteResult | null): void => {
      if (failure !== null) this.#fail(tag, failure);
      else if (tag !== undefined) this.#confirms?.ack(tag);
      if (--this.#inFlight === 0 && routed.targets.length > 0) this.#onIdle();
      connection.release(bytes);
    };
    this.#router.write(routed, done, connection);
  }

  #onIdle(): void {
    this.#confirms?.flush();
    for (const wake of this.#idleWaiters.splice(0)) wake();
  }

  #return({ exchange, routingKey, rawProperties, body }: AmqpMessage): void {
    const args = { replyCode: REPLY_CODES.NO_ROUTE, replyText: 'NO_ROUTE', exchange, routingKey };
    this.#channel.sendContent('basic.return', args, rawProperties, body);
  }

  #fail(tag: number | undefined, { error, message }: WriteResult): void {
    const detail = `publish failed: ${message ?? error}`;
    if (error === 'MESSAGE_TOO_LARGE' || error === 'INVALID_RECORD') {
      // A nack would invite a retry that cannot succeed.
      this.#hasTransactionFailed = true;
      this.#confirms?.flush();
      this.#channel.fail(refusal(detail), 'basic.publish');
    } else if (tag !== undefined) this.#confirms?.nack(tag);
    else if (this.#transaction !== null) this.#hasTransactionFailed = true;
    else if (error !== 'QUEUE_FULL' && error !== 'UNKNOWN_PARTITION') {
      this.#channel.fail(new AmqpError('INTERNAL_ERROR', detail), 'basic.publish');
    }
  }

  #endTransaction() {
    if (this.#transaction === null) throw refusal('channel is not transactional');
    return this.#transaction.end();
  }
}

function refusal(detail: string): AmqpError {
  return new AmqpError('PRECONDITION_FAILED', detail);
}
