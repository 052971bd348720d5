/** Translates the errors of the service layer to reply codes. */
import { type ErrorCode, LograftError } from '../../base/errors.js';
import { AmqpError, type ReplyName } from '../../protocol/amqp/amqp-error.js';
import { type Args, type MethodName, METHODS } from '../../protocol/amqp/methods.js';
import { QueueError } from '../../service/queues/queue-error.js';

const REPLIES: Partial<Record<ErrorCode, ReplyName>> = {
  NOT_AUTHORIZED: 'ACCESS_REFUSED',
  NOT_FOUND: 'NOT_FOUND',
  INVALID_REQUEST: 'PRECONDITION_FAILED',
  CONFIG_INVALID: 'PRECONDITION_FAILED',
  STORAGE_FULL: 'RESOURCE_ERROR',
};

/** Rethrows an error of any other class, which is a bug. */
export function toAmqpError(error: unknown): AmqpError {
  if (error instanceof AmqpError) return error;
  if (!(error instanceof LograftError)) throw error;
  // Clients recover from a closed connection, but take a 406 for a mistake of the application.
  const isTransient = error instanceof QueueError && isRetriable(error.error);
  const reply = isTransient ? undefined : REPLIES[error.code];
  return new AmqpError(reply ?? 'INTERNAL_ERROR', error.message);
}

export function closeArguments(error: AmqpError, cause?: MethodName): Args<'channel.close'> {
  const [classId, methodId] = cause === undefined ? [0, 0] : METHODS[cause];
  return { replyCode: error.code, replyText: error.message, classId, methodId };
}
