/** Translates the errors of the service layer to reply codes. */
import { type ErrorCode, LograftError } from '../../base/errors.js';
import { AmqpError, type ReplyName } from '../../protocol/amqp/amqp-error.js';
import { type Args, type MethodName, METHODS } from '../../protocol/amqp/methods.js';
import { TopologyError } from '../../service/topology/topology-error.js';

const REPLIES: Partial<Record<ErrorCode, ReplyName>> = {
  NOT_AUTHORIZED: 'ACCESS_REFUSED',
  NOT_FOUND: 'NOT_FOUND',
  INVALID_REQUEST: 'PRECONDITION_FAILED',
  CONFIG_INVALID: 'PRECONDITION_FAILED',
  STORAGE_FULL: 'RESOURCE_ERROR',
};

export const INTERNAL_ERROR = new AmqpError('INTERNAL_ERROR', 'see the log of this node');

/** Null for a bug. */
export function toAmqpError(error: unknown): AmqpError | null {
  if (error instanceof AmqpError) return error;
  if (error instanceof TopologyError) return new AmqpError(error.reason, error.message);
  if (!(error instanceof LograftError)) return null;
  // The others are transient, and clients recover only from a closed connection.
  return new AmqpError(REPLIES[error.code] ?? 'INTERNAL_ERROR', error.message);
}

export function closeArguments(error: AmqpError, cause?: MethodName): Args<'channel.close'> {
  const [classId, methodId] = cause === undefined ? [0, 0] : METHODS[cause];
  return { replyCode: error.code, replyText: error.message, classId, methodId };
}
