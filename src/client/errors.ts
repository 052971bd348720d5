/** Client errors: a response with an error code, no response, or a failure of TLS or SASL. */
import { type ErrorInfo, errorInfo } from '../protocol/kafka/errors.js';
import type { Address } from './address.js';
import type { Closure } from './frame-socket.js';

export const DENIAL_HINT =
  "an administrator can allow it with `lograft acl add`; the broker's log names the operation";

/** The broker returned an error code. `code` is Kafka's name for it. */
export class KafkaError extends Error {
  override readonly name = 'KafkaError';
  readonly info: ErrorInfo;
  readonly code: string;
  readonly hint: string | undefined;

  constructor(errorCode: number, context: string, brokerMessage?: string | null) {
    const info = errorInfo(errorCode);
    super(`${context}: ${brokerMessage ?? info.name}`);
    this.info = info;
    this.code = info.name;
    this.hint = isDenial(info.name) ? DENIAL_HINT : undefined;
  }
}

/** The connection failed or the request timed out. The request may still have taken effect. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';
  readonly code = 'NETWORK_EXCEPTION';
  /** Absent if this client closed the connection, for example after a timeout. */
  readonly closure: Closure | undefined;

  constructor(address: Address, reason: string, closure?: Closure) {
    super(`${address.host}:${address.port}: ${reason}`);
    this.closure = closure;
  }
}

/** The client's security settings do not work for this broker. Retrying does not help. */
export class SecurityError extends Error {
  override readonly name = 'SecurityError';
  readonly code: 'TLS_FAILED' | 'AUTHENTICATION_FAILED' | 'NOT_AUTHORIZED';
  readonly hint: string;

  constructor(code: SecurityError['code'], address: Address, cause: string, hint: string) {
    super(`${address.host}:${address.port}: ${cause}`);
    this.code = code;
    this.hint = hint;
  }
}

export function isDenial(errorName: string): boolean {
  return errorName.endsWith('_AUTHORIZATION_FAILED');
}

/** Whether a running broker refused this client, or the client does not trust it. */
export function isAccessError(error: unknown): error is SecurityError | KafkaError {
  return error instanceof SecurityError || (error instanceof KafkaError && isDenial(error.code));
}

export function throwIfError(
  errorCode: number,
  context: string,
  brokerMessage?: string | null,
): void {
  if (errorCode !== 0) throw new KafkaError(errorCode, context, brokerMessage);
}

/** Whether the same request may succeed later, perhaps on another broker. */
export function isRetriable(error: unknown): boolean {
  return (
    error instanceof ConnectionError || (error instanceof KafkaError && error.info.isRetriable)
  );
}
