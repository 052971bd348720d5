/**
 * The transport of one connection: it passes commands to its handler, sends responses in their
 * order, and stops reading while too much is pending. Shard thread.
 */
import type { TimerClock } from '../../base/clock.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import { textFrame } from './codec.js';
import type { Command, CommandParser } from './command-parser.js';
import type { Compression } from './compression.js';
import { commandFailure, NsqError } from './nsq-error.js';

const RESPONSES_MAX = 4_096;
const UNCONFIRMED_BYTES_MAX = 4 * 1024 * 1024;
const UNREAD_BYTES_MAX = 256 * 1024;
/** Deliveries pause above the first, and commands above the second. */
const CONGESTED_BYTES = 1024 * 1024;
const OUTBOUND_BYTES_MAX = 4 * CONGESTED_BYTES;
const HEARTBEAT = textFrame('response', '_heartbeat_');

type Response = Buffer | NsqError;

type Options = {
  readonly id: ConnectionId;
  readonly sockets: Sockets;
  readonly boundary: ErrorBoundary;
  readonly clock: TimerClock;
  readonly parser: CommandParser;
  /** Later commands wait for a returned promise. */
  execute(command: Command): Promise<void> | undefined;
  isThrottled(): boolean;
};

export class CommandStream {
  readonly #options: Options;
  readonly #responses: { response: Response | null }[] = [];
  #compression: Compression | null = null;
  #unconfirmedBytes = 0;
  #receivedAtMs: MonotonicMs;
  #heartbeatAtMs: MonotonicMs;
  #isBusy = false;
  #isPaused = false;
  #isScheduled = false;
  #hasInputEnded = false;
  #isStopped = false;
  #isClosed = false;

  constructor(options: Options) {
    this.#options = options;
    this.#receivedAtMs = options.clock.monotonicMs();
    this.#heartbeatAtMs = this.#receivedAtMs;
  }

  get outboundBytes(): number {
    return this.#options.sockets.outboundBytes(this.#options.id);
  }

  get isCongested(): boolean {
    return this.outboundBytes > CONGESTED_BYTES;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get hasPendingResponses(): boolean {
    return this.#responses.length > 0;
  }

  onData(bytes: Buffer): void {
    if (this.#isStopped) return;
    this.#receivedAtMs = this.#options.clock.monotonicMs();
    (this.#compression ?? this.#options.parser.input).push(bytes);
    this.#run();
  }

  /** The commands that have arrived still run, such as a consumer's last FIN. */
  onReadEnded(): void {
    this.#hasInputEnded = true;
    this.#run();
  }

  /** Applies to all later output, and to the input after the current command. */
  compress(compression: Compression): void {
    const { input } = this.#options.parser;
    this.#compression = compression;
    if (input.length > 0) compression.push(input.take(input.length) as Buffer);
  }

  /** Sends frames that respond to no command. */
  write(frames: Buffer): void {
    const { sockets, id } = this.#options;
    if (!this.#isClosed) sockets.write(id, this.#compression?.encode(frames) ?? frames);
  }

  /** An error closes the connection, after the responses to earlier commands. */
  respond(response: Response): void {
    this.reserve(0)(response);
  }

  /** Reserves the next response, for a command that holds `bytes` until then. */
  reserve(bytes: number): (response: Response) => void {
    const slot: { response: Response | null } = { response: null };
    this.#responses.push(slot);
    this.#unconfirmedBytes += bytes;
    return (response) => {
      slot.response = response;
      this.#unconfirmedBytes -= bytes;
      if (response instanceof NsqError) this.stop();
      this.#flush();
      if (this.#isPaused || this.#hasInputEnded) this.schedule();
    };
  }

  /** Continues with the buffered input. */
  readonly schedule = (): void => {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.clock.soon(() => {
      this.#isScheduled = false;
      this.#run();
    });
  };

  /** Sends heartbeats, and closes the connection after two silent intervals. */
  tick(nowMs: MonotonicMs, heartbeatMs: number): void {
    if (this.#isPaused) {
      // The silence is this node's doing, unless the client does not read.
      if (!this.isCongested) this.#receivedAtMs = nowMs;
      this.#run();
    }
    if (heartbeatMs === 0 || nowMs - this.#heartbeatAtMs < heartbeatMs) return;
    if (nowMs - this.#receivedAtMs >= 2 * heartbeatMs && this.#receivedAtMs < this.#heartbeatAtMs) {
      this.close();
      return;
    }
    this.#heartbeatAtMs = nowMs;
    this.write(HEARTBEAT);
  }

  /** Executes no more commands. */
  stop(): void {
    this.#isStopped = true;
  }

  close(): void {
    if (!this.#isClosed) this.#options.sockets.close(this.#options.id);
    this.release();
  }

  /** Sends the error ahead of the pending responses, and nothing after it. */
  abort({ code, message }: NsqError): void {
    this.write(textFrame('error', `${code} ${message}`));
    this.release();
  }

  /** The socket has closed, or has another owner. */
  release(): void {
    this.#isStopped = true;
    this.#isClosed = true;
    this.#compression?.close?.();
  }

  #flush(): void {
    for (let next = this.#responses[0]?.response; next; next = this.#responses[0]?.response) {
      this.#responses.shift();
      if (next instanceof NsqError) {
        this.write(textFrame('error', `${next.code} ${next.message}`.trimEnd()));
        this.close();
      } else this.write(next);
    }
  }

  #run(): void {
    if (this.#isStopped) return;
    const { sockets, id } = this.#options;
    let needsInput = false;
    try {
      needsInput = this.outboundBytes <= OUTBOUND_BYTES_MAX && this.#executeBuffered();
    } catch (error) {
      if (!(error instanceof NsqError)) throw error;
      this.respond(error);
    }
    const isIdle = needsInput && !this.hasPendingResponses && !this.#compression?.isWorking;
    if (isIdle && this.#hasInputEnded) this.close();
    const isPaused = !needsInput || (this.#compression?.pendingBytes ?? 0) > UNREAD_BYTES_MAX;
    if (isPaused === this.#isPaused || this.#isStopped) return;
    this.#isPaused = isPaused;
    if (isPaused) sockets.pauseReading(id);
    else sockets.resumeReading(id);
  }

  /** Returns true if the input is used up. */
  #executeBuffered(): boolean {
    const { parser, execute, isThrottled } = this.#options;
    while (!this.#isStopped && !this.#isBusy && !this.#isFull() && !isThrottled()) {
      const command = parser.next();
      if (command !== null) {
        const running = execute(command);
        if (running !== undefined) this.#await(command.name, running);
        continue;
      }
      const plain = this.#compression?.read() ?? null;
      if (plain === null) return true;
      parser.input.push(plain);
    }
    return false;
  }

  #isFull(): boolean {
    return (
      this.#responses.length >= RESPONSES_MAX || this.#unconfirmedBytes >= UNCONFIRMED_BYTES_MAX
    );
  }

  #await(name: string, running: Promise<void>): void {
    this.#isBusy = true;
    this.#options.boundary.watch(
      running.then(
        () => {
          this.#isBusy = false;
          this.schedule();
        },
        (error) => this.respond(commandFailure(name, error)),
      ),
    );
  }
}
