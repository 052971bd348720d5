/**
 * One client's socket and channel 0. Shard thread.
 *
 *     opening ──▶ open ── client's close or FIN ──▶ draining ── send close-ok ──▶ ended
 *        └─────────┴───── hard error: send close ─▶ failed ── client's close-ok ─▶ ended
 *
 * Timeouts use the system clock, because clients keep real time when a test advances the cluster's.
 */
import { systemClock } from '../../../base/clock.js';
import { printable } from '../../../base/printable.js';
import type { MonotonicMs } from '../../../base/units.js';
import type { ConnectionId, Sockets } from '../../../native/sockets.js';
import type { ErrorBoundary } from '../../../observability/error-boundary.js';
import type { Warn } from '../../../observability/rate-limited-warning.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { FRAME_TYPES, type Frame } from '../../../protocol/amqp/frames.js';
import { decodeMethod } from '../../../protocol/amqp/method-codec.js';
import type { Method, MethodName } from '../../../protocol/amqp/methods.js';
import type { ShardService } from '../../../service/service.js';
import { closeArguments, INTERNAL_ERROR, toAmqpError } from '../errors.js';
import { ContentBudget } from './content-assembler.js';
import { FrameInput } from './frame-input.js';
import { FrameOutput } from './frame-output.js';
import { Handshake } from './handshake.js';
import { Heartbeats } from './heartbeats.js';
import { HANDSHAKE_MS_MAX, PARTIAL_BYTES_MAX } from './limits.js';
import { OpenConnection } from './open-connection.js';

/** Closing a socket with unread input resets it, and the client may then miss the last frame. */
const LINGER_MS = 500;

export type ConnectionHost = {
  readonly sockets: Sockets;
  readonly contentBudget: ContentBudget;
  readonly warn: Warn;
  onLogin(id: ConnectionId): void;
};

export class AmqpConnection {
  readonly id: ConnectionId;
  readonly input: FrameInput;
  readonly output: FrameOutput;
  readonly contentBudget: ContentBudget;
  readonly #host: ConnectionHost;
  readonly #boundary: ErrorBoundary;
  readonly #client: string;
  readonly #handshake: Handshake;
  readonly #heartbeats: Heartbeats;
  #open: OpenConnection | null = null;
  #state: 'opening' | 'open' | 'draining' | 'failed' | 'ended' = 'opening';
  #deadlineMs: MonotonicMs = systemClock.monotonicMs() + HANDSHAKE_MS_MAX;
  /** A method of channel 0 is running. */
  #isBusy = false;
  #isCloseRequested = false;

  constructor(id: ConnectionId, service: ShardService, host: ConnectionHost) {
    const { clock, session } = service;
    this.id = id;
    this.#host = host;
    this.#boundary = service.boundary;
    this.#client = session.peer.host;
    this.contentBudget = new ContentBudget(PARTIAL_BYTES_MAX, host.contentBudget);
    this.output = new FrameOutput(id, host.sockets, clock, () => {
      this.#open?.onDrained();
      this.input.resume();
    });
    this.input = new FrameInput(id, host.sockets, clock, {
      onHeader: (isSupported) => (isSupported ? this.#handshake.start() : this.#refuseProtocol()),
      mustWait: () =>
        this.#isServing && (this.#isBusy || this.output.isFull || this.#open?.mustWait === true),
      onFrame: (frame) => this.#onFrame(frame),
      onBroken: (error) => {
        this.#fail(error);
        this.#deadlineMs = systemClock.monotonicMs() + LINGER_MS;
      },
      onEnd: () => {
        if (this.#isServing) this.#run(this.#drain());
        else if (this.#state === 'failed') this.#end();
        else if (this.#state === 'ended') this.output.end();
      },
    });
    this.#handshake = new Handshake(service, this.output, () => host.onLogin(id));
    this.#heartbeats = new Heartbeats(this.input, this.output);
  }

  get open(): OpenConnection | null {
    return this.#state === 'open' ? this.#open : null;
  }

  get #isServing(): boolean {
    return this.#state === 'open' || this.#state === 'opening';
  }

  readonly report = (cause: unknown, method?: MethodName): AmqpError => {
    const fields = { client: this.#client, user: this.#open?.user, method };
    const error = toAmqpError(cause);
    if (error === null) {
      this.#boundary.fail(cause);
      return INTERNAL_ERROR;
    }
    this.#host.warn({ ...fields, reason: printable(error.message) });
    return error;
  };

  readonly closeWith = (error: AmqpError, method?: MethodName): void => {
    if (this.#state === 'failed' || this.#state === 'ended') return;
    this.output.method(0, 'connection.close', closeArguments(error, method));
    this.#leave('failed');
    if (this.#isCloseRequested) this.#end();
  };

  tick(nowMs: MonotonicMs): void {
    if (nowMs >= this.#deadlineMs) return this.destroy();
    if (this.#state === 'ended') return;
    // Some clients stop their heartbeats once they have sent connection.close.
    if (!this.#heartbeats.check(nowMs) && this.#state === 'open') {
      this.#host.warn({ client: this.#client, reason: 'missed heartbeats from client' });
      return this.destroy();
    }
    try {
      this.open?.check();
    } catch (error) {
      this.#fail(error);
    }
    this.input.resume();
  }

  /** Like `closeWith`, but first confirms the publishes in flight and requeues the deliveries. */
  drainAndClose(error: AmqpError): void {
    if (this.#isServing) this.#run(this.#drain(error));
    else if (this.#state === 'ended') this.output.end();
  }

  destroy(): void {
    this.#leave('ended');
    this.output.destroy();
  }

  /** The specification's refusal is the header of the supported version. */
  #refuseProtocol(): void {
    this.#host.warn({ client: this.#client, reason: 'the client does not speak AMQP 0-9-1' });
    this.output.protocolHeader();
    this.#end();
  }

  #onFrame(frame: Frame): void {
    const { type, channel, payload } = frame;
    try {
      if (channel === 0 && type === FRAME_TYPES.method) this.#onMethod(decodeMethod(payload));
      else if (!this.#isServing) return;
      else if ((channel === 0) !== (type === FRAME_TYPES.heartbeat)) {
        throw new AmqpError('UNEXPECTED_FRAME', `type ${type} on channel ${channel}`);
      } else if (channel === 0) return;
      else if (this.#open !== null) this.#open.onFrame(frame);
      else throw new AmqpError('CHANNEL_ERROR', 'the connection is not open');
    } catch (error) {
      this.#fail(error);
    }
  }

  #onMethod(method: Method): void {
    const { name, args } = method;
    if (name === 'connection.close') this.#isCloseRequested = true;
    const isAnswered = this.#isCloseRequested || name === 'connection.close-ok';
    if (this.#state === 'failed' && isAnswered) this.#end();
    if (!this.#isServing) return;
    if (name === 'connection.close') this.#run(this.#drain(), name);
    else if (this.#open === null) this.#run(this.#negotiate(method), name);
    else if (name === 'connection.update-secret') {
      this.#run(this.#open.updateSecret(args.secret), name);
    } else {
      const detail = 'unexpected method in connection state running';
      this.#fail(new AmqpError('CHANNEL_ERROR', detail), name);
    }
  }

  async #negotiate(method: Method): Promise<void> {
    const negotiated = await this.#handshake.step(method);
    if (negotiated === null || this.#state !== 'opening') return;
    this.#open = new OpenConnection(this, negotiated);
    this.#state = 'open';
    this.#deadlineMs = Infinity;
    this.#heartbeats.timeoutSeconds = negotiated.heartbeat;
    this.input.frameMax = negotiated.frameMax;
    this.output.frameMax = negotiated.frameMax;
    this.output.method(0, 'connection.open-ok', {});
  }

  async #drain(error?: AmqpError): Promise<void> {
    this.#state = 'draining';
    await this.#open?.drain();
    await this.#open?.close();
    if (error === undefined) this.#end();
    else this.closeWith(error);
  }

  #run(work: Promise<void>, method?: MethodName): void {
    this.#isBusy = true;
    this.#boundary.watch(
      work.then(
        () => {
          this.#isBusy = false;
          this.input.resume();
        },
        (error) => this.#fail(error, method),
      ),
    );
  }

  #fail(error: unknown, method?: MethodName): void {
    this.closeWith(this.report(error, method), method);
  }

  #end(): void {
    if (this.#isCloseRequested) this.output.method(0, 'connection.close-ok', {});
    this.#leave('ended');
    // After close-ok the client closes the socket. Some report an error if the server is first.
    if (!this.#isCloseRequested || this.input.hasEnded) this.output.end();
  }

  #leave(state: 'failed' | 'ended'): void {
    this.#state = state;
    this.#deadlineMs = Math.min(this.#deadlineMs, systemClock.monotonicMs() + HANDSHAKE_MS_MAX);
    if (this.#open?.isOpen) this.#boundary.watch(this.#open.close());
    this.input.resume();
  }
}
