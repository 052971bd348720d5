/**
 * The state of one client. Shard thread.
 *
 *     [IDENTIFY → TLS → compression] → [AUTH] → PUB, MPUB, DPUB, and at most one SUB
 */
import type { Prng } from '../../base/prng.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { Login } from '../../security/sasl/login.js';
import { ConnectionPermit } from '../../service/quota/connection-quota.js';
import type { ShardService } from '../../service/service.js';
import { revocationOf } from '../password-login.js';
import { logIn } from './auth.js';
import { ChannelConsumer } from './channel-consumer.js';
import { OK, textFrame } from './codec.js';
import { type Command, CommandParser } from './command-parser.js';
import { CommandStream } from './command-stream.js';
import { DeflateStream, SnappyStream } from './compression.js';
import { type ClientOptions, DEFAULT_OPTIONS, identify } from './identify.js';
import { topicOf } from './names.js';
import { invalid, NsqError } from './nsq-error.js';
import { checkName, checkPublish, publish } from './publish.js';
import { ensureChannel, ensureTopic } from './topics.js';

const PUBLISH_COMMANDS = ['PUB', 'MPUB', 'DPUB'];
const CONSUMER_COMMANDS = ['FIN', 'RDY', 'REQ', 'TOUCH', 'CLS'];

export type ConnectionHost = {
  readonly sockets: Sockets;
  readonly random: Prng;
  onLogin(): void;
  /** Ends this connection object. Another one continues after the handshake. */
  startTls(options: ClientOptions): void;
};

export class NsqConnection {
  readonly stream: CommandStream;
  readonly boundary: ErrorBoundary;
  readonly #host: ConnectionHost;
  readonly #permit = new ConnectionPermit();
  #service: ShardService;
  #options = DEFAULT_OPTIONS;
  #login: Login | null = null;
  #consumer: ChannelConsumer | null = null;
  /** A producer quota must not hold back a consumer of the same user. */
  #isPublishing = false;

  /** `negotiated` is given after a TLS handshake. */
  constructor(
    id: ConnectionId,
    service: ShardService,
    host: ConnectionHost,
    negotiated?: ClientOptions,
  ) {
    this.boundary = service.boundary;
    this.#host = host;
    this.#service = service;
    this.stream = new CommandStream({
      id,
      sockets: host.sockets,
      boundary: service.boundary,
      clock: service.clock,
      parser: new CommandParser(negotiated === undefined, (command) => this.#admit(command)),
      execute: (command) => this.#execute(command),
      isThrottled: () => this.#isPublishing && this.#service.quota.throttleMs('produce') > 0,
    });
    if (negotiated === undefined) return;
    this.stream.respond(OK);
    this.#apply(negotiated);
  }

  tick(nowMs: MonotonicMs): void {
    const login = this.#login;
    if (login !== null && revocationOf(this.#service, login) !== null) {
      this.#login = null;
      this.stream.respond(new NsqError('E_UNAUTHORIZED', 'AUTH has expired or been revoked'));
    }
    this.stream.tick(nowMs, this.#options.heartbeatMs);
  }

  release(): void {
    this.stream.release();
    this.#consumer?.close();
    this.#permit.release();
  }

  #admit(command: Command): void {
    const { name } = command;
    const { session, quota } = this.#service;
    if (session.listener.tls && !this.#options.hasTls && name !== 'IDENTIFY') {
      throw invalid(`cannot ${name} in current state (TLS required)`);
    }
    this.#isPublishing = PUBLISH_COMMANDS.includes(name);
    if (this.#isPublishing) checkPublish(command);
    else if (name !== 'SUB') return;
    if (session.principal === null)
      throw new NsqError('E_AUTH_FIRST', `AUTH required before ${name}`);
    if (!this.#permit.renew(quota)) {
      throw new NsqError(`E_${name}_FAILED`, `${name} failed max_connections quota exceeded`);
    }
  }

  #execute(command: Command): Promise<void> | undefined {
    const { name } = command;
    if (this.#isPublishing) return this.#publish(command);
    if (name === 'NOP') return undefined;
    if (CONSUMER_COMMANDS.includes(name)) {
      if (this.#consumer === null) throw invalid(`cannot ${name} in current state`);
      const response = this.#consumer.execute(command);
      if (response !== null) this.stream.respond(response);
      return undefined;
    }
    if (!['IDENTIFY', 'AUTH', 'SUB'].includes(name)) throw invalid(`invalid command ${name}`);
    if (this.#consumer !== null) throw invalid(`cannot ${name} in current state`);
    if (name === 'AUTH') return this.#authenticate(command);
    if (name === 'SUB') return this.#subscribe(command);
    this.#identify(command);
    return undefined;
  }

  #identify({ body }: Command): void {
    const { hasTls, hasSnappy, hasDeflate } = this.#options;
    if (hasTls || hasSnappy || hasDeflate || this.stream.hasPendingResponses) {
      throw invalid('cannot IDENTIFY in current state');
    }
    const { options, response } = identify(body, this.#service.session.listener);
    this.stream.respond(textFrame('response', response));
    if (options.hasTls) this.#host.startTls(options);
    else this.#apply(options);
  }

  #apply(options: ClientOptions): void {
    const { stream } = this;
    this.#options = options;
    this.#service.quota.setClientId(options.clientId);
    if (options.hasSnappy) stream.compress(new SnappyStream());
    else if (options.hasDeflate)
      stream.compress(new DeflateStream(options.deflateLevel, stream.schedule));
    else return;
    stream.respond(OK);
  }

  async #authenticate({ params, body }: Command): Promise<void> {
    if (params.length > 0) throw invalid('AUTH invalid number of parameters');
    if (this.#login !== null) throw invalid('AUTH already set');
    const login = await logIn(this.#service, body.toString());
    if (this.stream.isClosed) return;
    this.#login = login;
    this.#service = this.#service.withPrincipal(login.principal);
    this.#service.quota.setClientId(this.#options.clientId);
    this.#host.onLogin();
    // The ACLs are checked for each command, so they count as one grant.
    const response = { identity: login.user, identity_url: '', permission_count: 1 };
    this.stream.respond(textFrame('response', JSON.stringify(response)));
  }

  #publish(command: Command): Promise<void> | undefined {
    const service = this.#service;
    const topic = command.params[0] as string;
    const send = () => publish(service, command, this.stream.reserve(command.body.length));
    const name = topicOf(topic);
    if (!service.image().topics.has(name) && service.access.allows('WRITE', 'TOPIC', name)) {
      return ensureTopic(service, topic).then(send);
    }
    send();
    return undefined;
  }

  async #subscribe({ params: [topic, channel] }: Command): Promise<void> {
    const { stream } = this;
    if (this.#options.heartbeatMs === 0) throw invalid('cannot SUB with heartbeats disabled');
    if (topic === undefined || channel === undefined) {
      throw invalid('SUB insufficient number of parameters');
    }
    checkName('SUB', 'topic', topic);
    checkName('SUB', 'channel', channel);
    const client = {
      service: this.#service,
      options: this.#options,
      random: this.#host.random,
      write: (frames: Buffer) => stream.write(frames),
      isCongested: () => stream.isCongested,
      close: () => stream.close(),
    };
    const consumer = new ChannelConsumer(
      client,
      await ensureChannel(this.#service, topic, channel),
    );
    // A client that has left attaches all the same, so that its ephemeral channel is deleted.
    if (stream.isClosed) return consumer.close();
    this.#consumer = consumer;
    stream.respond(OK);
  }
}
