/**
 * One client's socket: negotiation, responses, errors and closing. Shard thread. Commands start in
 * order. A handler that returns a promise holds back the later ones; sends and commits do not.
 *
 *     open ── FIN, ShutdownInfo or the node stops ──▶ draining ── all is answered ──▶ closed
 *       └──── malformed input, failed login, revocation ──────────────────────────────▶
 */
import { systemClock } from '../../base/clock.js';
import { printable } from '../../base/printable.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import type { Warn } from '../../observability/rate-limited-warning.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import { FRAME_BYTES_MAX } from '../../service/destinations/limits.js';
import type { ShardService } from '../../service/service.js';
import { SHARED_BYTES_MIN, SocketOutput } from '../socket-output.js';
import { DataOutput } from './codec/data-output.js';
import { MalformedError } from './codec/malformed-error.js';
import { decodeFrame, frameParts, writeFrame } from './codec/marshal.js';
import {
  type Draft,
  type Request,
  type Structure,
  VERSION,
  VERSION_MIN,
} from './codec/structures.js';
import { CommandInput } from './command-input.js';
import { type Failure, throwableOf, unsupported } from './errors.js';
import { brokerInfo, clusterUpdate, negotiate, WIRE_FORMAT } from './greeting.js';
import { InactivityMonitor } from './inactivity-monitor.js';
import { JmsConnection } from './jms-connection.js';
import type { Link } from './link.js';

const NEGOTIATION_MS_MAX = 10_000;
const DRAIN_MS_MAX = 10_000;
/** Closing a socket with unread input resets it, and the client may then miss the error. */
const LINGER_MS = 500;
const PENDING_MAX = 16_384;
const SCRATCH_BYTES_MAX = 256 * 1024;
const NO_REQUEST: Request = { commandId: 0, isResponseRequired: false };

/** The socket layer copies each command, so all connections of a thread share this buffer. */
let scratch = new DataOutput();

export type ConnectionHost = {
  readonly sockets: Sockets;
  readonly warn: Warn;
  onLogin(id: ConnectionId): void;
};

export class OpenWireConnection implements Link {
  readonly input: CommandInput;
  readonly #id: ConnectionId;
  readonly #service: ShardService;
  readonly #host: ConnectionHost;
  readonly #output: SocketOutput;
  readonly #monitor: InactivityMonitor;
  #state: 'open' | 'draining' | 'closed' = 'open';
  #deadlineMs: MonotonicMs = systemClock.monotonicMs() + NEGOTIATION_MS_MAX;
  /** Null until the client's WireFormatInfo. */
  #version: number | null = null;
  /** A pooled client can end it, and open another on the same socket. */
  #jms: JmsConnection | null = null;
  #isFaultTolerant = false;
  #isBusy = false;
  /** Commands that have started and not completed. */
  #pending = 0;
  #onIdle: (() => void) | null = null;

  constructor(id: ConnectionId, service: ShardService, host: ConnectionHost) {
    this.#id = id;
    this.#service = service;
    this.#host = host;
    this.#output = new SocketOutput(id, host.sockets, service.clock, () => {
      if (this.#state === 'open') this.#jms?.onDrained();
      this.input.resume();
    });
    this.input = new CommandInput(id, host.sockets, {
      mustWait: () => this.#isBusy || this.#pending >= PENDING_MAX || this.#output.isFull,
      onFrame: (frame) => this.#onFrame(frame),
      onOversized: (request, bytes) => {
        const reason = `a message of ${bytes} bytes exceeds the limit of ${FRAME_BYTES_MAX}`;
        this.#jms?.failTransactions(reason);
        this.#respond(request, new DestinationError('resource-allocation', reason));
      },
      onBroken: (error) => this.#respond(NO_REQUEST, error),
      onEnd: () => this.drain(null),
    });
    this.#monitor = new InactivityMonitor(this.input, this.#output);
  }

  get isCongested(): boolean {
    return this.#output.isCongested || this.#state !== 'open';
  }

  send(command: Draft): void {
    const content = command.kind === 'MessageDispatch' ? command.message?.content : null;
    if ((content?.length ?? 0) >= SHARED_BYTES_MIN) {
      for (const part of frameParts(command, SHARED_BYTES_MIN)) this.#output.writeShared(part);
      return;
    }
    scratch.length = 0;
    writeFrame(scratch, command);
    this.#output.write(scratch.bytes, scratch.length);
    if (scratch.length > SCRATCH_BYTES_MAX) scratch = new DataOutput();
  }

  defer({ commandId, isResponseRequired }: Request): (error: unknown) => void {
    this.#pending++;
    return (error) => {
      this.#respond({ commandId, isResponseRequired }, error);
      if (--this.#pending === 0) this.#onIdle?.();
      this.input.resume();
    };
  }

  report(error: DestinationError): void {
    this.#respond(NO_REQUEST, error);
  }

  tick(nowMs: MonotonicMs): void {
    if (nowMs >= this.#deadlineMs) return this.destroy();
    if (this.#state !== 'open') return;
    const activity = this.#monitor.check(nowMs);
    if (activity === 'idle') this.send({ kind: 'KeepAliveInfo' });
    if (activity === 'dead') {
      this.#warn(`the client was inactive for over ${this.#monitor.timeoutMs} ms`);
      return this.destroy();
    }
    const eviction = this.#jms?.eviction();
    if (eviction) this.close(eviction);
    this.input.resume();
  }

  /** Answers the commands in progress and releases the deliveries, then closes. */
  drain(cause: DestinationError | null): void {
    if (this.#state !== 'open') return;
    this.#state = 'draining';
    this.#deadlineMs = systemClock.monotonicMs() + DRAIN_MS_MAX;
    this.input.discard();
    const finish = async () => {
      await this.#jms?.close();
      if (cause !== null) this.close(cause);
      this.#output.end();
    };
    this.#onIdle = () => this.#service.boundary.watch(finish());
    if (this.#pending === 0) this.#onIdle();
  }

  close(error: Failure): void {
    if (this.#state === 'closed') return;
    if (this.#state === 'open') this.#warn(error.message);
    // An error would reach the application, which failover is meant to spare.
    if (this.#failsOver(error)) this.#output.end();
    else this.send({ kind: 'ConnectionError', exception: throwableOf(error) });
    this.#leave();
  }

  destroy(): void {
    this.#leave();
    this.#output.destroy();
  }

  #onFrame(frame: Buffer): void {
    if (this.#version !== null && this.#version < VERSION_MIN) return this.#refuseVersion(frame);
    const command = decodeFrame(frame);
    if (this.#version === null) return this.#greet(command);
    if (!('commandId' in command)) throw new MalformedError(`${command.kind} is not a command`);
    let work: Promise<void> | 'deferred' | void;
    try {
      work = this.#handle(command);
    } catch (error) {
      return this.#respond(command, error);
    }
    if (work === undefined) this.#respond(command, null);
    else if (work !== 'deferred') this.#await(work, command);
    if (this.#jms?.client.isBackedUp && !this.#isBusy) {
      const { client } = this.#jms;
      this.#await(new Promise((resolve) => client.whenReady(resolve)), NO_REQUEST);
    }
  }

  #greet(first: Structure): void {
    const { version, inactivityMs } = negotiate(first);
    this.#version = version;
    this.#monitor.timeoutMs = inactivityMs;
    this.#deadlineMs = Infinity;
    this.send(WIRE_FORMAT);
    if (version >= VERSION_MIN) this.send(brokerInfo(this.#service));
  }

  /** The head of a command and ExceptionResponse are the same in all versions. */
  #refuseVersion(frame: Buffer): void {
    const isResponseRequired = frame[5] === 1;
    if (!isResponseRequired) return;
    const wanted = `use version ${VERSION_MIN} to ${VERSION} (activemq-client 5.9 or later)`;
    const { message } = unsupported(`OpenWire version ${this.#version}: ${wanted}`);
    // The old decoders of Jakarta clients know no `javax.jms` class.
    const exception = { className: 'java.io.IOException', message };
    this.send({ kind: 'ExceptionResponse', correlationId: frame.readInt32BE(1), exception });
    this.#warn(message);
    this.#leave();
  }

  #handle(command: Structure & Request): Promise<void> | 'deferred' | void {
    switch (command.kind) {
      case 'KeepAliveInfo':
        if (command.isResponseRequired) this.send({ kind: 'KeepAliveInfo' });
        if (this.#jms !== null) this.#jms.isReplaying = false;
        return 'deferred';
      // The failover transport replays its markers for pending requests as responses.
      case 'Response':
      case 'ConnectionControl':
      case 'FlushCommand':
        return;
      case 'ShutdownInfo':
        return this.drain(null);
      case 'BrokerInfo':
        return this.close(unsupported('networks of brokers'));
      case 'ConnectionInfo':
        // A client that fails over while it connects sends it twice.
        if (this.#jms === null) return this.#connect(command);
        if (this.#jms.id === command.connectionId?.value) return;
        throw unsupported('several JMS connections on one socket');
      case 'RemoveInfo':
        if (command.objectId?.kind === 'ConnectionId') return this.#disconnect(command);
        return this.#jms?.handle(command);
      default:
        if (this.#jms !== null) return this.#jms.handle(command);
        throw new MalformedError(`${command.kind} must follow a ConnectionInfo`);
    }
  }

  async #connect(info: Structure<'ConnectionInfo'>): Promise<void> {
    this.#isFaultTolerant = info.isFaultTolerant;
    try {
      const onLogin = () => this.#host.onLogin(this.#id);
      const jms = await JmsConnection.open(this.#service, info, this, onLogin);
      if (this.#state === 'closed') return await jms.close();
      this.#jms = jms;
    } catch (error) {
      if (!(error instanceof DestinationError)) throw error;
      // Nothing waits for the response to a replayed command.
      if (info.isFailoverReconnect) this.close(error);
      else this.#respond(info, error);
      return this.#leave();
    }
    this.input.frameBytesMax = FRAME_BYTES_MAX;
    const update = info.isFaultTolerant ? clusterUpdate(this.#service) : null;
    if (update !== null) this.send(update);
  }

  async #disconnect({ lastDeliveredSequenceId }: Structure<'RemoveInfo'>): Promise<void> {
    await this.#jms?.close(lastDeliveredSequenceId);
    this.#jms = null;
  }

  #await(work: Promise<void>, request: Request): void {
    const done = this.defer(request);
    const finish = (error: unknown): void => {
      this.#isBusy = false;
      done(error);
    };
    this.#isBusy = true;
    this.#service.boundary.watch(work.then(() => finish(null), finish));
  }

  #respond({ commandId, isResponseRequired }: Request, error: unknown): void {
    if (this.#state === 'closed') return;
    if (error === null) {
      if (isResponseRequired) this.send({ kind: 'Response', correlationId: commandId });
    } else if (error instanceof MalformedError) this.close(error);
    else if (!(error instanceof DestinationError)) this.#service.boundary.fail(error);
    else if (this.#failsOver(error)) this.close(error);
    else {
      const exception = throwableOf(error);
      if (isResponseRequired) {
        this.send({ kind: 'ExceptionResponse', correlationId: commandId, exception });
        if (!this.#jms?.isReplaying) return;
      }
      this.#warn(error.message);
      this.send({ kind: 'ConnectionError', exception });
    }
  }

  #failsOver(error: Failure): boolean {
    const isTransient = error instanceof DestinationError && error.reason === 'unavailable';
    return isTransient && this.#isFaultTolerant;
  }

  #leave(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#deadlineMs = systemClock.monotonicMs() + LINGER_MS;
    this.input.discard();
    this.#service.boundary.watch(this.#jms?.close());
  }

  #warn(reason: string): void {
    this.#host.warn({ client: this.#service.session.peer.host, reason: printable(reason) });
  }
}
