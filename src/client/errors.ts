/** Client errors: a response with an error code, or no response. */
import { type ErrorInfo, errorInfo } from '../protocol/kafka/errors.js';
import type { Address } from './address.js';

/** The broker returned an error code. `code` is Kafka's name for it. */
export class KafkaError extends Error {
  override readonly name = 'KafkaError';
  readonly info: ErrorInfo;
  readonly code: string;

  constructor(errorCode: number, context: string, brokerMessage?: string | null) {
    const info = errorInfo(errorCode);
    super(`${context}: ${brokerMessage ?? info.name}`);
    this.info = info;
    this.code = info.name;
  }
}

/** The connection failed or the request timed out. The request may still have taken effect. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';
  readonly code = 'NETWORK_EXCEPTION';

  constructor(address: Address, reason: string) {
    super(`${address.host}:${address.port}: ${reason}`);
  }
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
