/**
 * The SASL state of one Kafka connection. It sees every frame before the front end does, and lets
 * only ApiVersions through until the client has logged in. Any error closes the connection.
 *
 *     start ── SaslHandshake v0 ─▶ raw tokens ─────────────────┐
 *         └─── SaslHandshake v1 ─▶ SaslAuthenticate requests ──┴─▶ logged in
 *                                    ▲ SaslHandshake v1 (KIP-368)     │
 *                                    └────────────────────────────────┘
 *
 * SASL frames start only on an idle connection and block later ones, so their responses are written
 * directly. Shard thread.
 */
import type { MonotonicMs } from '../../base/units.js';
import type { SaslMechanism } from '../../config/listeners.js';
import { decodeMessage } from '../../protocol/kafka/decode.js';
import type { ErrorName } from '../../protocol/kafka/errors.js';
import { encodeResponse } from '../../protocol/kafka/frame.js';
import { type RequestHead, readRequestHeader } from '../../protocol/kafka/header.js';
import { apiVersionsApi } from '../../protocol/kafka/messages/api-versions.js';
import { lograftStatusApi } from '../../protocol/kafka/messages/lograft-status.js';
import { saslAuthenticateApi } from '../../protocol/kafka/messages/sasl-authenticate.js';
import { saslHandshakeApi } from '../../protocol/kafka/messages/sasl-handshake.js';
import { CodecError } from '../../protocol/kafka/reader.js';
import type { Api, Encodable } from '../../protocol/kafka/schema.js';
import type { SaslExchange } from '../../security/sasl/authenticator.js';
import { failure, type Login, type SaslStep } from '../../security/sasl/login.js';
import type { ShardService } from '../../service/service.js';
import { kafkaCode } from './handlers/error-code.js';

/** Limit on all input before the login. It fits any token that fits an HTTP header. */
export const LOGIN_BYTES_MAX = 20 << 10;
const LOGIN_FRAMES_MAX = 32;
/** Clients schedule re-authentication on timers that overflow above this. */
const LIFETIME_MS_MAX = 2 ** 31 - 1;
const EMPTY = Buffer.alloc(0);

type Options = {
  readonly service: ShardService;
  /** connections.max.reauth.ms; 0 for no limit. */
  readonly reauthMsMax: number;
  readonly isOpen: () => boolean;
  readonly write: (bytes: Uint8Array) => void;
  readonly close: () => void;
  /** Called for the first login only, before its response is written. */
  readonly onLogin: (principal: string) => void;
  /** The next frame may start. */
  readonly onReady: () => void;
};

export class SaslConnection {
  readonly #options: Options;
  #mechanism: SaslMechanism | null = null;
  #exchange: SaslExchange | null = null;
  /** The exchange's messages have no Kafka headers. */
  #isRaw = false;
  #isVerifying = false;
  #login: Login | null = null;
  #sessionEndMs: MonotonicMs = Infinity;
  #loginFrames = 0;
  #loginBytes = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Call when a frame arrives. Returns false if that closed the connection. */
  admit(length: number): boolean {
    if (this.#login !== null) return true;
    this.#loginBytes += length;
    if (++this.#loginFrames <= LOGIN_FRAMES_MAX && this.#loginBytes <= LOGIN_BYTES_MAX) return true;
    this.#fail('too much input before authentication');
    return false;
  }

  mayBegin(bytes: Buffer, start: number, end: number, isIdle: boolean): boolean {
    return !this.#isVerifying && (isIdle || !isSaslApi(apiKeyOf(bytes, start, end)));
  }

  /** Returns false if the frame is a request that the front end may serve. */
  intercept(bytes: Buffer, start: number, end: number): boolean {
    const apiKey = apiKeyOf(bytes, start, end);
    const login = this.#login;
    if (this.#isRaw) this.#step(null, bytes.subarray(start, end));
    else if (isSaslApi(apiKey)) this.#serve(bytes, start, end);
    else if (apiKey === apiVersionsApi.key && this.#exchange === null) return false;
    else if (login === null) this.#fail('the client sent a request without SASL authentication');
    else if (this.#hasExpired()) this.#fail('the session expired without re-authentication');
    else if (login.credential?.source !== 'initial' || apiKey === lograftStatusApi.key)
      return false;
    else this.#options.close();
    return true;
  }

  /** An expired session stays open: idle clients re-authenticate before their next request. */
  closeIfRevoked(): void {
    if (this.#login === null || !this.#options.service.authenticator.isRevoked(this.#login)) return;
    this.#options.close();
  }

  #hasExpired(): boolean {
    const endMs = this.#sessionEndMs;
    return endMs !== Infinity && this.#options.service.clock.monotonicMs() >= endMs;
  }

  #serve(bytes: Buffer, start: number, end: number): void {
    try {
      const head = readRequestHeader(bytes, start, end);
      const body = [head.apiVersion, bytes, head.bodyStart, end] as const;
      if (!head.isKnownVersion || end - start > LOGIN_BYTES_MAX) {
        this.#fail('the SASL request is too large or has an unsupported version');
      } else if (head.apiKey === saslHandshakeApi.key) {
        this.#handshake(head, decodeMessage(saslHandshakeApi.request, ...body).mechanism);
      } else {
        this.#step(head, decodeMessage(saslAuthenticateApi.request, ...body).authBytes);
      }
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#fail('malformed SASL request');
    }
  }

  #handshake(head: RequestHead, name: string): void {
    const { session, authenticator } = this.#options.service;
    // Re-authentication keeps the mechanism.
    const mechanisms = this.#mechanism === null ? session.listener.sasl : [this.#mechanism];
    const mechanism = mechanisms.find((enabled) => enabled === name);
    const respond = (error: ErrorName) =>
      this.#respond(saslHandshakeApi, head, { errorCode: kafkaCode(error), mechanisms });
    const mayRenew = head.apiVersion > 0 && this.#sessionEndMs !== Infinity;
    if (this.#exchange !== null || (this.#login !== null && !mayRenew)) {
      respond('ILLEGAL_SASL_STATE');
      this.#fail('unexpected SaslHandshake');
    } else if (mechanism === undefined) {
      respond('UNSUPPORTED_SASL_MECHANISM');
      this.#fail(`the SASL mechanism is not one of ${mechanisms.join(', ')}`);
    } else {
      this.#mechanism = mechanism;
      this.#exchange = authenticator.startSasl(session, mechanism, this.#login?.principal);
      this.#isRaw = head.apiVersion === 0;
      respond('NONE');
    }
  }

  /** `head` is null for a raw token. */
  #step(head: RequestHead | null, message: Buffer): void {
    if (this.#exchange === null) {
      const reason = 'SaslAuthenticate must follow a SaslHandshake';
      this.#respondError(head, 'ILLEGAL_SASL_STATE', reason);
      this.#fail(reason);
      return;
    }
    this.#isVerifying = true;
    this.#exchange(
      message,
      this.#options.service.boundary.guard((step) => {
        if (this.#options.isOpen()) this.#onStep(head, step);
      }),
    );
  }

  #onStep(head: RequestHead | null, step: SaslStep): void {
    const { write, close, onReady } = this.#options;
    if (step.kind !== 'success' && step.kind !== 'challenge') {
      // Clients give up after an error response, but retry after a disconnect.
      const text = `Authentication failed: ${step.reason}`;
      if (step.kind === 'failure') this.#respondError(head, 'SASL_AUTHENTICATION_FAILED', text);
      close();
      return;
    }
    const sessionLifetimeMs = step.kind === 'success' ? this.#startSession(step) : 0;
    const authBytes = step.message ?? EMPTY;
    if (head === null) {
      const frame = Buffer.concat([Buffer.alloc(4), authBytes]);
      frame.writeInt32BE(authBytes.length);
      write(frame);
    } else {
      const response = { errorCode: 0, errorMessage: null, authBytes, sessionLifetimeMs };
      this.#respond(saslAuthenticateApi, head, response);
    }
    this.#isVerifying = false;
    onReady();
  }

  /** Returns the session's lifetime, or 0 if it has no limit. */
  #startSession(login: Login): number {
    const { service, reauthMsMax, onLogin } = this.#options;
    const { clock } = service;
    if (this.#login === null) onLogin(login.principal);
    this.#login = login;
    this.#exchange = null;
    this.#isRaw = false;
    const ms = Math.min(reauthMsMax || Infinity, login.expiresAtMs - clock.wallMs());
    this.#sessionEndMs = clock.monotonicMs() + ms;
    return ms === Infinity ? 0 : Math.min(Math.max(1, Math.floor(ms)), LIFETIME_MS_MAX);
  }

  /** Raw tokens cannot carry an error. */
  #respondError(head: RequestHead | null, error: ErrorName, errorMessage: string): void {
    const response = { errorCode: kafkaCode(error), errorMessage, authBytes: EMPTY };
    if (head !== null) this.#respond(saslAuthenticateApi, head, response);
  }

  #respond<A extends Api>(api: A, head: RequestHead, body: Encodable<A['response']>): void {
    const { chunks } = encodeResponse(api, head.apiVersion, head.correlationId, body);
    for (const chunk of chunks) this.#options.write(chunk as Uint8Array);
  }

  #fail(reason: string): void {
    const { service, close } = this.#options;
    service.authenticator.record(service.session, { ...failure(reason), user: this.#login?.user });
    close();
  }
}

function apiKeyOf(bytes: Buffer, start: number, end: number): number {
  return end - start < 2 ? -1 : bytes.readInt16BE(start);
}

function isSaslApi(apiKey: number): boolean {
  return apiKey === saslHandshakeApi.key || apiKey === saslAuthenticateApi.key;
}
