/** A JMS connection after its login: it maps the client's commands to `service.destinations`. */
import type { Login } from '../../security/sasl/login.js';
import type { DestinationClient } from '../../service/destinations/destination-client.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import { ConnectionPermit } from '../../service/quota/connection-quota.js';
import type { ShardService } from '../../service/service.js';
import { logInWithPassword, revocationOf } from '../password-login.js';
import { MalformedError } from './codec/malformed-error.js';
import {
  DESTINATION_OPERATIONS,
  type Kind,
  type Request,
  type Structure,
  type WireMessage,
} from './codec/structures.js';
import { Consumers } from './consumers.js';
import { required } from './errors.js';
import type { Link } from './link.js';
import { toDestination } from './message-mapping.js';
import { Producers } from './producers.js';
import { Transactions } from './transactions.js';

/** What a failover client sends first, to restore its state. */
const REPLAYED: readonly Kind[] = [
  'DestinationInfo',
  'SessionInfo',
  'ProducerInfo',
  'ConsumerInfo',
];
/** Such ids are unique already, so they need no reservation. */
const GENERATED_ID = /^ID:.+-\d+-\d+-\d+:\d+$/;

export class JmsConnection {
  readonly id: string;
  readonly client: DestinationClient;
  /** The client may not be waiting for responses, so errors also go to its ExceptionListener. */
  isReplaying: boolean;
  readonly #service: ShardService;
  readonly #login: Login;
  readonly #link: Link;
  readonly #permit = new ConnectionPermit();
  readonly #transactions: Transactions;
  readonly #producers: Producers;
  readonly #consumers: Consumers;
  #closing: Promise<void> | null = null;

  /** Rejects with DestinationError. */
  static async open(
    anonymous: ShardService,
    info: Structure<'ConnectionInfo'>,
    link: Link,
    onLogin: () => void,
  ): Promise<JmsConnection> {
    const given = { user: info.userName ?? '', password: info.password ?? '' };
    const login = await logInWithPassword(anonymous, given);
    if (login.kind !== 'success') {
      const reason = login.kind === 'failure' ? 'security' : 'unavailable';
      throw new DestinationError(reason, `the login was refused: ${login.reason}`);
    }
    onLogin();
    const service = anonymous.withPrincipal(login.principal);
    const connection = new JmsConnection(service, login, info, link);
    try {
      await connection.#identify(info.clientId);
    } catch (error) {
      await connection.close();
      throw error;
    }
    return connection;
  }

  private constructor(
    service: ShardService,
    login: Login,
    { connectionId, isFailoverReconnect }: Structure<'ConnectionInfo'>,
    link: Link,
  ) {
    this.id = required(connectionId?.value ?? null, 'connection id');
    this.isReplaying = isFailoverReconnect;
    this.#service = service;
    this.#login = login;
    this.#link = link;
    this.client = service.destinations.connect({
      connectionKey: this.id,
      onEvicted: (error) => link.close(error),
    });
    this.#transactions = new Transactions(this.client, link);
    this.#producers = new Producers(this.client, link, this.#transactions);
    this.#consumers = new Consumers(this.client, link, this.#transactions, isFailoverReconnect);
  }

  /** `deferred`: it has called `link.defer`. Later commands wait for a promise. */
  handle(command: Structure & Request): Promise<void> | 'deferred' | void {
    this.isReplaying &&= REPLAYED.includes(command.kind);
    if ('messageId' in command && 'content' in command) return this.#send(command);
    switch (command.kind) {
      case 'MessageAck':
        this.#consumers.acknowledge(command);
        return command.isResponseRequired ? this.#defer(command, this.client.flush()) : undefined;
      case 'TransactionInfo':
        return this.#defer(command, this.#transactions.control(command));
      case 'MessagePull':
        return this.#consumers.pull(command);
      case 'SessionInfo':
        return;
      case 'ProducerInfo':
        return this.#defer(command, this.#producers.add(command));
      case 'ConsumerInfo':
        if (this.isReplaying) this.#transactions.onConsumerRestored(command);
        return this.#consumers.add(command);
      case 'ConsumerControl':
        return this.#consumers.control(command);
      case 'RemoveInfo':
        return this.#remove(command);
      case 'RemoveSubscriptionInfo':
        return this.client.unsubscribe(required(command.subscriptionName, 'subscription name'));
      case 'DestinationInfo':
        return command.operation === DESTINATION_OPERATIONS.added
          ? this.client.create(toDestination(command.destination))
          : this.client.delete(toDestination(command.destination));
      default:
        throw new MalformedError(`a client may not send ${command.kind}`);
    }
  }

  failTransactions(reason: string): void {
    this.#transactions.failAll(reason);
  }

  onDrained(): void {
    this.#consumers.resume();
  }

  /** Why the connection must close, or null. Call it periodically. */
  eviction(): DestinationError | null {
    if (this.#closing !== null) return null;
    const revocation = revocationOf(this.#service, this.#login);
    if (revocation !== null) return new DestinationError('security', revocation);
    if (this.#permit.renew(this.#service.quota)) return null;
    return new DestinationError('resource-allocation', 'the max_connections quota is exceeded');
  }

  /** Never rejects, and may be repeated. By default all deliveries count as seen. */
  close(lastDelivered?: number): Promise<void> {
    this.#permit.release();
    this.#closing ??= Promise.all([this.#consumers.close(lastDelivered), this.client.close()]).then(
      () => undefined,
    );
    return this.#closing;
  }

  async #identify(clientId: string | null): Promise<void> {
    const isChosen = clientId !== null && !GENERATED_ID.test(clientId);
    if (isChosen) this.#service.quota.setClientId(clientId);
    const eviction = this.eviction();
    if (eviction !== null) throw eviction;
    if (isChosen) await this.client.claimClientId(clientId);
    else if (clientId !== null) this.client.setClientId(clientId);
  }

  #send(message: WireMessage): 'deferred' {
    this.#producers.send(message);
    return 'deferred';
  }

  #remove({ objectId, lastDeliveredSequenceId }: Structure<'RemoveInfo'>): Promise<void> | void {
    switch (objectId?.kind) {
      case 'ProducerId':
        return this.#producers.remove(objectId);
      case 'ConsumerId':
        return this.#consumers.remove(objectId, lastDeliveredSequenceId);
      case 'SessionId':
        this.#producers.removeSession(objectId.value);
        return this.#consumers.removeSession(objectId.value, lastDeliveredSequenceId);
      default:
        throw new MalformedError('RemoveInfo names no connection, session, producer or consumer');
    }
  }

  #defer(request: Request, work: Promise<void> | void): 'deferred' | void {
    if (work === undefined) return;
    const done = this.#link.defer(request);
    this.#service.boundary.watch(work.then(() => done(null), done));
    return 'deferred';
  }
}
