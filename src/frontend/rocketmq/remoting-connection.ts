/**
 * One client's connection. Requests run concurrently, and each response names its request. Reading
 * stops while too much is pending or a quota is exceeded. Shard thread.
 */
import { setMaxListeners } from 'node:events';
import { concurrencyLimit } from '../../base/concurrency-limit.js';
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import { INTERNAL_ERROR_TEXT } from '../../observability/error-boundary.js';
import type { Warn } from '../../observability/rate-limited-warning.js';
import { ConnectionPermit } from '../../service/quota/connection-quota.js';
import type { ShardService } from '../../service/service.js';
import type { Client } from './call.js';
import type { CheckBacks, Producer } from './check-backs.js';
import { RESPONSE, RemotingError } from './codec/codes.js';
import {
  type Command,
  type Content,
  decodeCommand,
  encodeHead,
  ONE_WAY_FLAG,
  RESPONSE_FLAG,
} from './codec/command.js';
import { encodeHost } from './codec/message-id.js';
import { Consumers } from './consumers.js';
import { routeWhenRefused } from './handlers/name-server.js';
import { failureOf, handle } from './handlers/registry.js';
import { ReplyInbox } from './reply-inbox.js';
import { RouteHold } from './route-hold.js';
import { verifyRequest } from './signature.js';

const MiB = 1 << 20;
/** RocketMQ's limit. */
const FRAME_BYTES_MAX = 16 * MiB;
/** The first signed request may be a whole message. */
const UNAUTHENTICATED_FRAME_BYTES_MAX = 5 * MiB;
const FRAME_MS_MAX = 60_000;
/** A consumer has a long poll open for each of its queues. */
const PENDING_MAX = 16_384;
const PENDING_BYTES_MAX = 16 * MiB;
const CONGESTED_BYTES = 4 * MiB;
const CONGESTED_CHECK_MS = 20;
const CONCURRENT_READS_MAX = 32;
const IDLE_MS_MAX = 120_000;

export type ConnectionHost = {
  readonly sockets: Sockets;
  readonly checkBacks: CheckBacks;
  readonly pollMsMax: number;
  successors: readonly NodeId[];
  readonly warn: Warn;
  onLogin(id: ConnectionId): void;
};

export class RemotingConnection implements Client, Producer {
  readonly host: Buffer;
  readonly consumers: Consumers;
  readonly replies: ReplyInbox;
  readonly routeHold: RouteHold;
  storeHost = encodeHost('', 0);
  service: ShardService;
  readonly #id: ConnectionId;
  readonly #shard: ConnectionHost;
  readonly #permit = new ConnectionPermit();
  readonly #abort = new AbortController();
  readonly #limitReads = concurrencyLimit(CONCURRENT_READS_MAX);
  /** Requests wait for it: until `storeHost` is known, and after a wrong signature. */
  #hold: Promise<void> | null = null;
  #pending = 0;
  #pendingBytes = 0;
  #isPaused = false;
  #isBinary = false;
  #noticeCount = 0;
  #hasReceived = true;
  #receivedAtMs: MonotonicMs = 0;

  constructor(
    id: ConnectionId,
    service: ShardService,
    shard: ConnectionHost,
    storeHost: Promise<Buffer>,
  ) {
    const { peer, principal } = service.session;
    this.#id = id;
    this.#shard = shard;
    this.service = service;
    this.host = encodeHost(peer.host, peer.port);
    this.routeHold = new RouteHold(shard.pollMsMax);
    this.consumers = new Consumers(this.notify, service.boundary);
    this.replies = new ReplyInbox(service, (content) => {
      if (!this.isCongested) this.notify(content);
    });
    this.#holdUntil(
      storeHost.then((host) => {
        this.storeHost = host;
      }),
    );
    setMaxListeners(0, this.signal);
    const bytesMax = principal === null ? UNAUTHENTICATED_FRAME_BYTES_MAX : FRAME_BYTES_MAX;
    shard.sockets.setFrameBytesMax(id, bytesMax);
    shard.sockets.setFrameDeadlineMs(id, FRAME_MS_MAX);
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  get successors(): readonly NodeId[] {
    return this.#shard.successors;
  }

  get isCongested(): boolean {
    return this.#shard.sockets.outboundBytes(this.#id) > CONGESTED_BYTES;
  }

  readonly notify = (content: Content): void => {
    const opaque = this.#noticeCount++ | 0;
    this.#write({ isBinary: this.#isBinary, opaque, flag: ONE_WAY_FLAG }, content);
  };

  onFrame(frame: Buffer): void {
    if (this.signal.aborted) return;
    this.#hasReceived = true;
    let command: Command;
    try {
      command = decodeCommand(frame);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      return this.#close(error.message);
    }
    if ((command.flag & RESPONSE_FLAG) === 0)
      this.service.boundary.watch(this.#serve(command, frame.length));
  }

  whenWritable<T>(read: () => Promise<T>): Promise<T> {
    return this.#limitReads(async () => {
      while (this.isCongested && !this.signal.aborted) {
        await new Promise<void>((resolve) => this.service.clock.after(CONGESTED_CHECK_MS, resolve));
      }
      return read();
    });
  }

  setProducer(group: string, isMember: boolean): void {
    if (isMember && !this.signal.aborted) this.#shard.checkBacks.add(group, this);
    else this.#shard.checkBacks.delete(group, this);
  }

  tick(nowMs: MonotonicMs): void {
    if (this.#hasReceived || this.#pending > 0) this.#receivedAtMs = nowMs;
    this.#hasReceived = false;
    if (nowMs - this.#receivedAtMs > IDLE_MS_MAX) return this.#shard.sockets.close(this.#id);
    if (this.#isPaused) this.#updateReading();
    this.consumers.expire(nowMs);
  }

  /** Ends the long polls, and closes after the other responses. */
  stop(): void {
    this.#abort.abort();
    if (this.#pending === 0) this.#shard.sockets.close(this.#id);
  }

  release(): void {
    this.#abort.abort();
    this.#permit.release();
    this.consumers.close();
    this.replies.close();
    this.#shard.checkBacks.deleteAll(this);
  }

  async #serve(command: Command, bytes: number): Promise<void> {
    const { isBinary, opaque, flag } = command;
    this.#isBinary = isBinary;
    this.#pending++;
    this.#pendingBytes += bytes;
    this.#updateReading();
    let response: Content;
    try {
      while (this.#hold !== null) await this.#hold;
      const service = this.#admit(command);
      this.routeHold.onRequest(command.code);
      response = await handle(Object.assign(command, { service, client: this }));
    } catch (error) {
      response = this.#failure(command, error);
      await this.#hold;
    }
    if ((flag & ONE_WAY_FLAG) === 0) {
      this.#write({ isBinary, opaque, flag: RESPONSE_FLAG }, response);
    }
    this.#pending--;
    this.#pendingBytes -= bytes;
    if (!this.signal.aborted) this.#updateReading();
    else if (this.#pending === 0) this.#shard.sockets.close(this.#id);
  }

  /** Throws RemotingError. */
  #admit(command: Command): ShardService {
    const { listener, principal } = this.service.session;
    if (listener.sasl.length > 0) {
      const login = verifyRequest(this.service, command);
      if (login.kind !== 'success') {
        const { authenticator, clock } = this.service;
        if (login.kind === 'failure' && command.fields.has('Signature')) {
          this.#holdUntil(
            new Promise((resolve) => clock.after(authenticator.failureDelayMs, resolve)),
          );
        }
        const code = login.kind === 'failure' ? 'NO_PERMISSION' : 'SERVICE_NOT_AVAILABLE';
        throw new RemotingError(code, login.reason);
      }
      if (login.principal !== principal) this.service = this.service.withPrincipal(login.principal);
      if (principal === null) {
        this.#shard.onLogin(this.#id);
        this.#shard.sockets.setFrameBytesMax(this.#id, FRAME_BYTES_MAX);
      }
    }
    if (this.#permit.renew(this.service.quota)) return this.service;
    this.#abort.abort();
    throw new RemotingError('SYSTEM_BUSY', 'the max_connections quota is exceeded');
  }

  #holdUntil(event: Promise<void>): void {
    this.#hold = event.then(() => {
      this.#hold = null;
    });
  }

  #failure(command: Command, error: unknown): Content {
    const { code, flag } = command;
    const client = this.service.session.peer.host;
    const known = failureOf(code, error);
    if (known === null) this.service.boundary.report('request', error);
    // The client never learns of this one.
    else if ((flag & ONE_WAY_FLAG) !== 0) this.#shard.warn({ client, code, reason: known.remark });
    if (known?.code === RESPONSE.NO_PERMISSION)
      return routeWhenRefused(this.service, command) ?? known;
    return known ?? { code: RESPONSE.SYSTEM_ERROR, remark: INTERNAL_ERROR_TEXT };
  }

  #updateReading(): void {
    const isFull = this.#pending >= PENDING_MAX || this.#pendingBytes >= PENDING_BYTES_MAX;
    const mustPause = isFull || this.service.quota.throttleMs('produce') > 0 || this.isCongested;
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    if (mustPause) this.#shard.sockets.pauseReading(this.#id);
    else this.#shard.sockets.resumeReading(this.#id);
  }

  #write(envelope: Pick<Command, 'isBinary' | 'opaque' | 'flag'>, content: Content): void {
    const { sockets } = this.#shard;
    const body = typeof content.body === 'string' ? Buffer.from(content.body) : content.body;
    sockets.write(this.#id, encodeHead(envelope, content, body?.length ?? 0));
    if (body !== undefined && body.length > 0) sockets.write(this.#id, body);
  }

  #close(reason: string): void {
    this.#shard.warn({ client: this.service.session.peer.host, reason });
    this.#abort.abort();
    this.#shard.sockets.close(this.#id);
  }
}
