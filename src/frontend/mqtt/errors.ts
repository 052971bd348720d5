/** Translates the errors of the service layer to reason codes. */
import { type ErrorCode, LograftError } from '../../base/errors.js';
import { INTERNAL_ERROR_TEXT } from '../../observability/error-boundary.js';
import {
  DestinationError,
  type DestinationReason,
} from '../../service/destinations/destination-error.js';
import type { AbortCause } from '../../service/atomic/atomic-types.js';
import { MqttError, type Reason } from './codec/reasons.js';

/** The others are transient. */
const REASONS: Partial<Record<ErrorCode | DestinationReason | AbortCause, Reason>> = {
  NOT_AUTHORIZED: 'NOT_AUTHORIZED',
  security: 'NOT_AUTHORIZED',
  denied: 'NOT_AUTHORIZED',
  STORAGE_FULL: 'QUOTA_EXCEEDED',
  'resource-allocation': 'QUOTA_EXCEEDED',
  'queue-full': 'QUOTA_EXCEEDED',
  'invalid-destination': 'TOPIC_NAME_INVALID',
  INVALID_REQUEST: 'IMPLEMENTATION_SPECIFIC_ERROR',
  'invalid-message': 'IMPLEMENTATION_SPECIFIC_ERROR',
  'illegal-state': 'IMPLEMENTATION_SPECIFIC_ERROR',
  invalid: 'IMPLEMENTATION_SPECIFIC_ERROR',
  'too-large': 'IMPLEMENTATION_SPECIFIC_ERROR',
};

export const INTERNAL_ERROR = new MqttError('UNSPECIFIED_ERROR', INTERNAL_ERROR_TEXT);

/** Null for a bug. */
export function toMqttError(error: unknown): MqttError | null {
  if (error instanceof MqttError) return error;
  if (error instanceof LograftError) return errorOf(error.code, error.message);
  return error instanceof DestinationError ? errorOf(error.reason, error.message) : null;
}

export function errorOf(cause: keyof typeof REASONS, message: string): MqttError {
  return new MqttError(REASONS[cause] ?? 'SERVER_UNAVAILABLE', message);
}

/** Whether the request certainly had no effect. After any other error, the connection closes. */
export function isRefusal(error: unknown): boolean {
  const reason = toMqttError(error)?.reason;
  return reason !== undefined && reason !== 'SERVER_UNAVAILABLE';
}
