/**
 * One channel. It runs its commands in order, so they queue behind an asynchronous one.
 *
 *     open ── client's close ──▶ drain, close the parts, send close-ok ─────────────────▶ closed
 *       └──── soft error ──▶ failed: close the parts, send close ── client's close-ok ──▶ closed
 *
 * The parts close before the client is told, so that it finds its unacknowledged messages requeued.
 */
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { FRAME_TYPES, type Frame } from '../../../protocol/amqp/frames.js';
import { decodeMethod } from '../../../protocol/amqp/method-codec.js';
import type { Args, Method, MethodName } from '../../../protocol/amqp/methods.js';
import { decodeProperties } from '../../../protocol/amqp/properties.js';
import type { ShardService } from '../../../service/service.js';
import { closeArguments } from '../errors.js';
import type { Channel, Connection, Content, Handler, Part } from '../handler.js';
import { HANDLERS } from '../handlers.js';
import { ContentAssembler, type ContentBudget, type RawContent } from './content-assembler.js';
import type { FrameOutput } from './frame-output.js';
import { BODY_BYTES_MAX } from './limits.js';
import { Parts } from './parts.js';

const EMPTY = Buffer.alloc(0);
const NO_CONTENT: Content = { properties: {}, rawProperties: EMPTY, body: EMPTY };

export type ChannelHost = Connection & {
  readonly output: FrameOutput;
  readonly contentBudget: ContentBudget;
  /** Translates and logs an error. */
  report(error: unknown, method?: MethodName): AmqpError;
  /** Closes the connection with an error that has been reported. */
  closeWith(error: AmqpError, method?: MethodName): void;
  onPublish(): void;
  onChannelClosed(id: number): void;
};

type Command = { readonly method: Method; readonly content: RawContent | null; bytes: number };

export class AmqpChannel implements Channel {
  readonly id: number;
  readonly connection: ChannelHost;
  readonly service: ShardService;
  readonly vhost: string;
  lastQueue = '';
  readonly #parts = new Parts<Channel>();
  readonly #assembler: ContentAssembler;
  /** Invariant: empty unless `#pending` has work. */
  readonly #queue: Command[] = [];
  /** At most a handler and a close. They never reject. */
  readonly #pending = new Set<Promise<void>>();
  #lastHandler: Promise<void> | undefined;
  /** The basic.publish whose content is arriving. */
  #publish: Method | null = null;
  #isSkippingContent = false;
  #state: 'open' | 'failed' | 'closed' = 'open';

  constructor(id: number, connection: ChannelHost) {
    this.id = id;
    this.connection = connection;
    this.service = connection.service;
    this.vhost = connection.vhost;
    this.#assembler = new ContentAssembler(connection.contentBudget);
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  part<P extends Part>(kind: new (channel: Channel) => P): P {
    return this.#parts.get(kind, this);
  }

  findPart<P extends Part>(kind: new (channel: Channel) => P): P | undefined {
    return this.#parts.find(kind);
  }

  send<N extends MethodName>(name: N, args: Args<N>): void {
    if (this.isOpen) this.connection.output.method(this.id, name, args);
  }

  notify<N extends MethodName>(name: N, args: Args<N>): void {
    this.service.boundary.watch(
      Promise.resolve(this.#lastHandler).then(() => this.send(name, args)),
    );
  }

  sendContent<N extends MethodName>(
    name: N,
    args: Args<N>,
    rawProperties: Uint8Array,
    body: Uint8Array,
  ): void {
    if (this.isOpen) this.connection.output.message(this.id, name, args, rawProperties, body);
  }

  fail(cause: unknown, method?: MethodName): void {
    if (!this.isOpen) return;
    const error = this.connection.report(cause, method);
    if (error.isHard) return this.connection.closeWith(error, method);
    this.#leave('failed');
    const closing = this.#closeAfterHandler().then(() => {
      if (this.#state !== 'failed') return;
      this.connection.output.method(this.id, 'channel.close', closeArguments(error, method));
    });
    this.#waitFor(closing);
  }

  /** Throws a hard AmqpError. */
  onFrame(received: Frame): void {
    // A queued view would keep more input in memory than the backlog counts.
    const frame =
      this.#pending.size === 0 ? received : { ...received, payload: Buffer.from(received.payload) };
    if (this.#publish !== null) this.#onContentFrame(this.#publish, frame);
    else if (frame.type === FRAME_TYPES.method) {
      const method = decodeMethod(frame.payload);
      if (method.name !== 'basic.publish') this.#submit(method, null, frame.payload.length);
      else if (!this.#isSkippingContent) {
        this.#publish = method;
        this.connection.onPublish();
      }
    } else if (!this.#isSkippingContent) {
      throw new AmqpError(
        'UNEXPECTED_FRAME',
        'expected method frame, got non method frame instead',
      );
    }
  }

  onDrained(): void {
    if (this.isOpen) this.#parts.onDrained();
  }

  /** Waits for the commands that have arrived, and for their effects. */
  async drain(): Promise<void> {
    while (this.#pending.size > 0) await Promise.all(this.#pending);
    if (this.isOpen) await this.#parts.drain();
  }

  /** Drops the queued commands, and closes without a handshake. Never rejects. */
  async abort(): Promise<void> {
    this.#leave('closed');
    await this.#closeAfterHandler();
  }

  #onContentFrame(method: Method, frame: Frame): void {
    const content = this.#assembler.push(frame);
    if (content === null) return;
    this.#publish = null;
    this.#isSkippingContent = content.bodyBytes > BODY_BYTES_MAX;
    this.#submit(method, content, content.rawProperties.length + content.body.length);
  }

  #submit(method: Method, content: RawContent | null, bytes: number): void {
    if (this.#pending.size === 0) return this.#execute(method, content);
    this.connection.hold(bytes);
    this.#queue.push({ method, content, bytes });
  }

  #execute(method: Method, raw: RawContent | null): void {
    const { name, args } = method;
    if (this.#state === 'failed') this.#executeAfterFailure(name);
    if (!this.isOpen) return;
    try {
      const running =
        name === 'channel.close'
          ? this.#close(method)
          : handlerOf(name)(this, args, contentOf(raw));
      if (running === undefined) return;
      this.#lastHandler = running.catch((error) => this.fail(error, name));
      this.#waitFor(this.#lastHandler);
    } catch (error) {
      this.fail(error, name);
    }
  }

  #executeAfterFailure(name: MethodName): void {
    if (name !== 'channel.close' && name !== 'channel.close-ok') return;
    // When both sides close at once, some clients send no close-ok. The connection ignores it.
    if (name === 'channel.close') this.connection.output.method(this.id, 'channel.close-ok', {});
    this.#leave('closed');
    this.connection.onChannelClosed(this.id);
  }

  async #close(method: Method): Promise<void> {
    await this.#parts.drain().catch((error) => this.fail(error));
    // After a failure during the wait, the client must learn of it before the close-ok.
    if (!this.isOpen) return this.#submit(method, null, 0);
    this.#leave('closed');
    await this.#closeParts();
    this.connection.onChannelClosed(this.id);
    if (this.connection.isOpen) this.connection.output.method(this.id, 'channel.close-ok', {});
  }

  #leave(state: 'failed' | 'closed'): void {
    this.#state = state;
    this.#publish = null;
    this.#isSkippingContent = true;
    this.#assembler.reset();
  }

  async #closeAfterHandler(): Promise<void> {
    // The caller may be a handler that has yet to return its promise.
    await Promise.resolve();
    await this.#lastHandler;
    await this.#closeParts();
  }

  #closeParts(): Promise<void> {
    return this.#parts.close((error) => this.connection.report(error));
  }

  #waitFor(work: Promise<void>): void {
    const pending = work.then(() => {
      this.#pending.delete(pending);
      while (this.#pending.size === 0 && this.#queue.length > 0) {
        const { method, content, bytes } = this.#queue.shift() as Command;
        this.#execute(method, content);
        this.connection.release(bytes);
      }
    });
    this.#pending.add(pending);
    this.service.boundary.watch(pending);
  }
}

function handlerOf(name: MethodName): Handler<MethodName> {
  const handler = HANDLERS[name];
  if (handler === undefined) throw new AmqpError('COMMAND_INVALID', 'unimplemented method');
  return handler as Handler<MethodName>;
}

function contentOf(raw: RawContent | null): Content {
  if (raw === null) return NO_CONTENT;
  const { rawProperties, body, bodyBytes } = raw;
  if (bodyBytes > BODY_BYTES_MAX) {
    const detail = `message size ${bodyBytes} is larger than configured max size ${BODY_BYTES_MAX}`;
    throw new AmqpError('PRECONDITION_FAILED', detail);
  }
  return { properties: decodeProperties(rawProperties), rawProperties, body };
}
