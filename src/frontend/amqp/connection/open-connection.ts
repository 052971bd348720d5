/** A connection after its handshake: its channels, its flow control and its right to stay open. */
import { formatAddress } from '../../../config/addresses.js';
import { hasVhost } from '../../../control/image/topology/lookup.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { tableToJson, textOf } from '../../../protocol/amqp/field-values.js';
import { FRAME_TYPES, type Frame } from '../../../protocol/amqp/frames.js';
import { decodeMethod } from '../../../protocol/amqp/method-codec.js';
import type { Login } from '../../../security/sasl/login.js';
import { ConnectionPermit } from '../../../service/quota/connection-quota.js';
import type { ShardService } from '../../../service/service.js';
import { ExclusiveQueues } from '../../../service/topology/exclusive-queues.js';
import { revocationOf } from '../../password-login.js';
import type { ConnectionInfo } from '../connection-info.js';
import type { Connection, Part } from '../handler.js';
import { AmqpChannel, type ChannelHost } from './amqp-channel.js';
import { renewLogin } from './authentication.js';
import type { ContentBudget } from './content-assembler.js';
import type { FrameInput } from './frame-input.js';
import type { FrameOutput } from './frame-output.js';
import type { Negotiated } from './handshake.js';
import { BACKLOG_BYTES_MAX, COMMAND_BYTES_MIN } from './limits.js';
import { Parts } from './parts.js';

type Transport = Pick<ChannelHost, 'id' | 'output' | 'contentBudget' | 'report' | 'closeWith'> & {
  readonly input: FrameInput;
};

export class OpenConnection implements ChannelHost {
  readonly id: number;
  readonly name: string;
  readonly user: string;
  readonly vhost: string;
  readonly service: ShardService;
  readonly output: FrameOutput;
  readonly contentBudget: ContentBudget;
  readonly report: ChannelHost['report'];
  readonly closeWith: ChannelHost['closeWith'];
  readonly #input: FrameInput;
  readonly #negotiated: Negotiated;
  readonly #openedAtMs: number;
  readonly #channels = new Map<number, AmqpChannel>();
  readonly #parts = new Parts<Connection>();
  readonly #permit = new ConnectionPermit();
  #login: Login;
  #backlogBytes = 0;
  #onBacklogEmpty: (() => void) | null = null;
  /** Only a publish blocks a connection, so that those of consumers go on. */
  #blockedBy: 'disk' | 'quota' | null = null;
  /** A queue's own replicas can be low on space while most nodes are not. */
  #publishesAwaitingSpace = 0;
  #state: 'open' | 'draining' | 'closed' = 'open';

  /** Throws AmqpError. */
  constructor(transport: Transport, negotiated: Negotiated) {
    const { service, login, clientProperties } = negotiated;
    const ends = [service.session.peer, service.session.listener.advertised];
    this.id = transport.id;
    this.name = ends.map(({ host, port }) => formatAddress(host, port)).join(' -> ');
    this.user = login.user;
    this.vhost = negotiated.vhost;
    this.service = service;
    this.output = transport.output;
    this.contentBudget = transport.contentBudget;
    this.report = transport.report;
    this.closeWith = transport.closeWith;
    this.#input = transport.input;
    this.#negotiated = negotiated;
    this.#openedAtMs = service.clock.wallMs();
    this.#login = login;
    service.quota.setClientId(textOf(clientProperties.get('connection_name')) ?? '');
    this.check();
  }

  get clientProduct(): string | undefined {
    return textOf(this.#negotiated.clientProperties.get('product'));
  }

  get frameMax(): number {
    return this.#negotiated.frameMax;
  }

  get isOpen(): boolean {
    return this.#state !== 'closed';
  }

  /** A client that is leaving gets no more deliveries. */
  get isCongested(): boolean {
    return this.output.isCongested || this.#state !== 'open';
  }

  get mustWait(): boolean {
    return this.#blockedBy !== null || this.#backlogBytes >= BACKLOG_BYTES_MAX;
  }

  hasCapability(name: string): boolean {
    const capabilities = this.#negotiated.clientProperties.get('capabilities');
    return capabilities?.type === 'F' && capabilities.value.get(name)?.value === true;
  }

  part<P extends Part>(kind: new (connection: Connection) => P): P {
    return this.#parts.get(kind, this);
  }

  fail(error: unknown): void {
    if (this.isOpen) this.closeWith(this.report(error));
  }

  hold(bytes: number): void {
    this.#backlogBytes += Math.max(bytes, COMMAND_BYTES_MIN);
  }

  release(bytes: number): void {
    this.#backlogBytes -= Math.max(bytes, COMMAND_BYTES_MIN);
    if (this.#backlogBytes === 0) this.#onBacklogEmpty?.();
    this.#input.resume();
  }

  /** Throws a hard AmqpError. */
  onFrame(frame: Frame): void {
    const { channel: id, type, payload } = frame;
    const channel = this.#channels.get(id);
    if (channel !== undefined) return channel.onFrame(frame);
    const name = type === FRAME_TYPES.method ? decodeMethod(payload).name : undefined;
    const { channelMax } = this.#negotiated;
    if (name === 'channel.close-ok') return;
    if (name === 'channel.open' && this.#channels.size < channelMax) {
      this.#channels.set(id, new AmqpChannel(id, this));
      return this.output.method(id, 'channel.open-ok', {});
    }
    const limit = `has reached the negotiated channel_max (${channelMax})`;
    const error =
      name === 'channel.open'
        ? new AmqpError('NOT_ALLOWED', `number of channels opened (${channelMax}) ${limit}`)
        : new AmqpError('CHANNEL_ERROR', "expected 'channel.open'");
    this.closeWith(this.report(error, name), name);
  }

  onPublish(): void {
    const { service, output } = this;
    const wasFull = this.#blockedBy === 'disk';
    const isFull = service.isLowOnDisk() || this.#publishesAwaitingSpace > 0;
    if (isFull) this.#blockedBy = 'disk';
    else this.#blockedBy = service.quota.throttleMs('produce') > 0 ? 'quota' : null;
    if (isFull === wasFull || !this.hasCapability('connection.blocked')) return;
    if (isFull) output.method(0, 'connection.blocked', { reason: 'low on disk' });
    else output.method(0, 'connection.unblocked', {});
  }

  beginSpaceWait(): void {
    this.#publishesAwaitingSpace++;
    this.onPublish();
  }

  /** The next `check` unblocks the connection. */
  endSpaceWait(): void {
    this.#publishesAwaitingSpace--;
  }

  onChannelClosed(id: number): void {
    this.#channels.delete(id);
  }

  onDrained(): void {
    if (this.#state !== 'open') return;
    for (const channel of this.#channels.values()) channel.onDrained();
    this.#parts.onDrained();
  }

  async updateSecret(secret: Buffer): Promise<void> {
    this.#login = await renewLogin(this.service, this.#login, secret);
    if (this.isOpen) this.output.method(0, 'connection.update-secret-ok', {});
  }

  /** Call periodically. Throws AmqpError if the connection must close. */
  check(): void {
    const { service, user, vhost } = this;
    const forced = (reason: string) => new AmqpError('CONNECTION_FORCED', reason);
    const revocation = revocationOf(service, this.#login);
    if (revocation !== null) throw forced(revocation);
    if (!hasVhost(service.image(), vhost)) throw forced(`vhost '${vhost}' is deleted`);
    if (this.#parts.find(ExclusiveQueues)?.hasLostQueues()) {
      throw forced('exclusive queues were deleted while this node was cut off from the cluster');
    }
    if (!this.#permit.renew(service.quota)) {
      const detail = `connection refused for user '${user}': user connection limit is reached`;
      throw new AmqpError('NOT_ALLOWED', detail);
    }
    if (this.#blockedBy !== null) this.onPublish();
    if (this.#blockedBy === 'disk' && this.#input.hasEnded) throw forced('low on disk');
  }

  /** Waits for the commands that have arrived, and for their effects. */
  async drain(): Promise<void> {
    this.#state = 'draining';
    await Promise.all(Array.from(this.#channels.values(), (channel) => channel.drain()));
    await this.#parts.drain();
    if (this.#backlogBytes === 0) return;
    await new Promise<void>((resolve) => {
      this.#onBacklogEmpty = resolve;
    });
  }

  /** Never rejects, and may be repeated. */
  async close(): Promise<void> {
    this.#state = 'closed';
    this.#permit.release();
    await Promise.all(Array.from(this.#channels.values(), (channel) => channel.abort()));
    await this.#parts.close(this.report);
  }

  describe(): ConnectionInfo {
    const { name, user, vhost, service } = this;
    const { peer, listener } = service.session;
    const { mechanism, channelMax, frameMax, heartbeat, clientProperties } = this.#negotiated;
    return {
      name,
      nodeId: service.nodeId,
      user,
      vhost,
      peer,
      address: listener.advertised,
      hasTls: listener.tls,
      mechanism,
      channels: this.#channels.size,
      channelMax,
      frameMax,
      heartbeatSeconds: heartbeat,
      isBlocked: this.#blockedBy === 'disk',
      openedAtMs: this.#openedAtMs,
      receivedBytes: this.#input.receivedBytes,
      sentBytes: this.output.sentBytes,
      clientPropertiesJson: JSON.stringify(tableToJson(clientProperties)),
    };
  }
}
