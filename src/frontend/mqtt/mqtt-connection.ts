/**
 * One client's connection: framing, the login, back-pressure, keep-alive and closing. Shard thread.
 *
 *     connecting ── CONNACK ──▶ open ── DISCONNECT, FIN or an error ──▶ closing
 *
 * An idle connection has no timer and no buffer. Timeouts use the system clock, because clients
 * keep real time when a test advances the cluster's.
 */
import { systemClock } from '../../base/clock.js';
import { printable } from '../../base/printable.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId } from '../../native/sockets.js';
import type { Login } from '../../security/sasl/login.js';
import type { CloseOptions } from '../../service/mqtt/session-types.js';
import { ConnectionPermit } from '../../service/quota/connection-quota.js';
import type { ShardService } from '../../service/service.js';
import { InputBuffer } from '../input-buffer.js';
import { logInWithPassword, revocationOf } from '../password-login.js';
import { ByteStream, type StreamHost, type StreamReceiver } from '../byte-stream.js';
import type { Connection } from './client.js';
import { decodePacket, packetLength, readVersion } from './codec/decode.js';
import { type Connect, type Disconnect, PACKET } from './codec/packets.js';
import { MqttError, protocolError, REASON } from './codec/reasons.js';
import { connectOptionsOf, expiryMsOf } from './connect-options.js';
import { INTERNAL_ERROR, toMqttError } from './errors.js';
import {
  CLOSING_MS_MAX,
  CONNECT_BYTES_MAX,
  CONNECT_MS_MAX,
  PACKET_BYTES_MAX,
  READ_AHEAD_BYTES,
  RECEIVE_MAX,
  SHARD_INPUT_BYTES_MAX,
  TOPIC_ALIASES_MAX,
} from './limits.js';
import { OpenClient } from './open-client.js';
import { PacketOutput } from './packet-output.js';

/** Enough of a CONNECT packet to hold its version. */
const CONNECT_HEAD_BYTES = 16;
const WITH_WILL: CloseOptions = { hasWill: true };

export type ConnectionHost = StreamHost & {
  /** Received by all connections, and not handled yet. */
  inputBytes: number;
  onLogin(id: ConnectionId): void;
};

export class MqttConnection implements Connection, StreamReceiver {
  readonly stream: ByteStream;
  readonly output: PacketOutput;
  readonly #id: ConnectionId;
  readonly #host: ConnectionHost;
  readonly #input = new InputBuffer();
  readonly #permit = new ConnectionPermit();
  #service: ShardService;
  #state: 'connecting' | 'open' | 'closing' = 'connecting';
  #client: OpenClient | null = null;
  #login: Login | null = null;
  /** A packet is running that later ones must wait for. */
  #isBusy = false;
  #isWaiting = false;
  #isThrottled = false;
  #hasInputEnded = false;
  /** For CONNECT, for the next sign of life, or for closing. */
  #deadlineMs: MonotonicMs = systemClock.monotonicMs() + CONNECT_MS_MAX;
  #isOverdue = false;
  #silenceMsMax = Infinity;
  #checkedBytes = 0;

  constructor(id: ConnectionId, service: ShardService, host: ConnectionHost) {
    this.#id = id;
    this.#service = service;
    this.#host = host;
    this.stream = new ByteStream(id, service, host, this);
    this.output = new PacketOutput(this.stream);
  }

  onBytes(bytes: Buffer): void {
    if (this.#state === 'closing') return;
    this.#input.push(bytes);
    this.#host.inputBytes += bytes.length;
    this.#run();
  }

  /** What has arrived is still handled: it may hold messages, and a DISCONNECT. */
  onEnd(): void {
    this.#hasInputEnded = true;
    this.#client?.stopDeliveries();
    this.#run();
  }

  onDrained(): void {
    this.#client?.onDrained();
    this.resume();
  }

  resume(): void {
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#service.clock.soon(() => this.#run());
  }

  report(cause: unknown): MqttError {
    const { peer, connection } = this.#service.session;
    const clientId = printable(connection.clientName);
    const fields = { client: peer.host, user: this.#login?.user, clientId };
    const error = toMqttError(cause);
    if (error === null) this.#service.boundary.fail(cause);
    else this.#host.warn({ ...fields, reason: printable(error.message) });
    return error ?? INTERNAL_ERROR;
  }

  fail(error: unknown): void {
    if (this.#state !== 'closing') this.close(this.report(error));
  }

  close(error: MqttError | null, options = WITH_WILL): void {
    if (this.#state === 'closing') return;
    if (this.#state === 'connecting' && error !== null) this.output.reject(error);
    this.#state = 'closing';
    this.#deadlineMs = systemClock.monotonicMs() + CLOSING_MS_MAX;
    this.#take(this.#input.length);
    if (this.#client === null) this.#end();
    else this.#service.boundary.watch(this.#closeClient(this.#client, error, options));
  }

  /** Like `close`, but it does not wait for the publishes in progress, which may never end. */
  abort(): void {
    if (this.#client === null) return this.close(INTERNAL_ERROR);
    this.output.disconnect(INTERNAL_ERROR);
    this.stream.end();
    this.close(null);
  }

  tick(nowMs: MonotonicMs): void {
    const { stream } = this;
    if (this.#state === 'open') {
      // While this node does not read, the client's packets cannot arrive.
      if (stream.receivedBytes > this.#checkedBytes || (stream.isPaused && !stream.isFull)) {
        this.#deadlineMs = nowMs + this.#silenceMsMax;
      }
      this.#checkedBytes = stream.receivedBytes;
      const revocation = revocationOf(this.#service, this.#login as Login);
      if (revocation !== null) this.fail(new MqttError('NOT_AUTHORIZED', revocation));
      else if (!this.#permit.renew(this.#service.quota)) this.fail(tooManyConnections());
    }
    // It takes two checks, so that a pause of this process is not held against the client.
    const wasOverdue = this.#isOverdue;
    this.#isOverdue = nowMs >= this.#deadlineMs;
    if (!wasOverdue || !this.#isOverdue) return;
    if (this.#state === 'closing') stream.destroy();
    else if (this.#state === 'connecting') this.fail(protocolError('no CONNECT arrived in time'));
    else this.fail(new MqttError('KEEP_ALIVE_TIMEOUT', 'no packet arrived in time'));
  }

  #run(): void {
    if (this.#state === 'closing') return;
    try {
      this.#handleInput();
    } catch (error) {
      return this.fail(error);
    }
    if (this.#hasInputEnded && !this.#isWaiting) return this.close(null);
    const isLong = this.#input.length > READ_AHEAD_BYTES;
    this.stream.setPaused(isLong && this.#isWaiting);
    if (isLong && !this.#isWaiting && this.#host.inputBytes > SHARD_INPUT_BYTES_MAX) {
      this.fail(new MqttError('SERVER_BUSY', 'too many large packets are being sent at once'));
    }
  }

  #handleInput(): void {
    while (this.#input.length > 0) {
      this.#isWaiting = this.#mustWait();
      if (this.#isWaiting) return;
      const bytes = this.#input.peek();
      const isConnect = (bytes[0] as number) >> 4 === PACKET.CONNECT;
      if (isConnect !== (this.#client === null)) {
        throw protocolError('CONNECT must be the first packet, and only the first');
      }
      const length = packetLength(bytes);
      if (length === null) return;
      const bytesMax = isConnect ? CONNECT_BYTES_MAX : PACKET_BYTES_MAX;
      if (length > bytesMax) {
        if (isConnect && bytes.length < CONNECT_HEAD_BYTES) return;
        if (isConnect) this.output.version = readVersion(bytes);
        throw new MqttError('PACKET_TOO_LARGE', `this packet may have at most ${bytesMax} bytes`);
      }
      if (length > bytes.length) return;
      if (isConnect) this.output.version = readVersion(bytes.subarray(0, length));
      this.#handle(this.#take(length));
    }
    // The end of the input waits, too.
    this.#isWaiting = this.#isBusy;
  }

  #mustWait(): boolean {
    if (this.#isBusy || this.#isThrottled || this.#client?.isFull) return true;
    if (this.stream.isFull && !this.#hasInputEnded) return true;
    const pauseMs = this.#service.quota.pauseMs('produce');
    if (pauseMs === 0) return false;
    this.#isThrottled = true;
    this.#service.clock.after(pauseMs, () => {
      this.#isThrottled = false;
      this.resume();
    });
    return true;
  }

  #take(count: number): Buffer {
    this.#host.inputBytes -= count;
    return this.#input.take(count) as Buffer;
  }

  #handle(bytes: Buffer): void {
    const packet = decodePacket(bytes, this.output.version);
    const client = this.#client as OpenClient;
    switch (packet.type) {
      case 'PUBLISH':
        return client.publish(packet, bytes.length);
      case 'CONNECT':
        return this.#runAlone(this.#connect(packet));
      case 'SUBSCRIBE':
        return this.#runAlone(client.subscribe(packet));
      case 'UNSUBSCRIBE':
        return this.#runAlone(client.unsubscribe(packet));
      case 'PINGREQ':
        return this.output.pingResponse();
      case 'DISCONNECT':
        return this.#disconnect(packet);
      default:
        return client.acknowledge(packet);
    }
  }

  #runAlone(work: Promise<void>): void {
    this.#isBusy = true;
    this.#service.boundary.watch(
      work
        .catch((error) => this.fail(error))
        .then(() => {
          this.#isBusy = false;
          this.resume();
        }),
    );
  }

  async #connect(packet: Connect): Promise<void> {
    const { output } = this;
    const { clientId, keepAliveSeconds, properties } = packet;
    this.#deadlineMs = Infinity;
    output.packetBytesMax = properties.packetBytesMax ?? output.packetBytesMax;
    output.wantsReasons = properties.requestProblemInformation !== 0;
    const options = connectOptionsOf(packet, output.version, this.#service.session.connection.id);
    const login = await logInWithPassword(this.#service, packet);
    if (login.kind !== 'success') {
      const reason = login.kind === 'failure' ? 'BAD_USER_NAME_OR_PASSWORD' : 'SERVER_UNAVAILABLE';
      throw new MqttError(reason, login.reason);
    }
    if (this.#state !== 'connecting') return;
    this.#admit(login, clientId);
    const client = new OpenClient(this, this.#service, packet.isBridge);
    await client.connect(options);
    if (this.#state !== 'connecting') return client.close({ hasWill: false });
    this.#state = 'open';
    this.#client = client;
    this.#silenceMsMax = 1_500 * keepAliveSeconds || Infinity;
    output.accept(client.session.isPresent, {
      receiveMaximum: RECEIVE_MAX,
      maximumPacketSize: PACKET_BYTES_MAX,
      topicAliasMaximum: TOPIC_ALIASES_MAX,
      ...(clientId === '' && { assignedClientIdentifier: options.clientId }),
    });
    if (this.#hasInputEnded) client.stopDeliveries();
    else client.start();
  }

  #admit(login: Login, clientId: string): void {
    if (login.principal !== this.#service.session.principal) {
      this.#service = this.#service.withPrincipal(login.principal);
    }
    this.#login = login;
    this.#host.onLogin(this.#id);
    this.stream.onLogin();
    this.#service.quota.setClientId(clientId);
    if (!this.#permit.renew(this.#service.quota)) throw tooManyConnections();
  }

  #disconnect({ code, properties: { sessionExpirySeconds: seconds } }: Disconnect): void {
    if (seconds && !this.#client?.isPersistent) {
      throw protocolError('DISCONNECT may not keep a session that CONNECT did not keep');
    }
    const expiryMs = seconds === undefined ? undefined : expiryMsOf(seconds);
    this.close(null, { hasWill: code !== REASON.SUCCESS, expiryMs });
  }

  /** After an error the socket closes first, so that the client can turn to another node. */
  async #closeClient(client: OpenClient, error: MqttError | null, options: CloseOptions) {
    client.stopDeliveries();
    if (error !== null) {
      await client.whenIdle();
      this.output.disconnect(error);
      this.#end();
    }
    await client.close(options);
    this.#end();
  }

  #end(): void {
    this.#permit.release();
    this.stream.end();
  }
}

function tooManyConnections(): MqttError {
  return new MqttError('QUOTA_EXCEEDED', 'the max_connections quota is exceeded');
}
