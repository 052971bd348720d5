/** The only error of `service.destinations`. Each reason stands for one JMS exception. */
import { LograftError } from '../../base/errors.js';
import { SELECTOR_FAILED_TEXT } from '../delivery/consumer-selector.js';

export type DestinationReason =
  /** JMSSecurityException */
  | 'security'
  /** InvalidDestinationException */
  | 'invalid-destination'
  /** InvalidSelectorException */
  | 'invalid-selector'
  /** InvalidClientIDException */
  | 'invalid-client-id'
  /** MessageFormatException */
  | 'invalid-message'
  /** A plain JMSException, as for a durable subscription that is in use. */
  | 'illegal-state'
  /** ResourceAllocationException */
  | 'resource-allocation'
  /** TransactionRolledBackException: nothing of the transaction has taken effect. */
  | 'rolled-back'
  /** The operation may still take effect. Closing the connection lets the client fail over. */
  | 'unavailable';

export class DestinationError extends Error {
  override readonly name = 'DestinationError';
  readonly reason: DestinationReason;

  constructor(reason: DestinationReason, message: string) {
    super(message);
    this.reason = reason;
  }
}

export function cutOff(): DestinationError {
  return new DestinationError('unavailable', 'this node has lost contact with the cluster');
}

export function selectorFailed(): DestinationError {
  return new DestinationError('invalid-selector', SELECTOR_FAILED_TEXT);
}

/** Translates the errors of the other services. Anything else is a bug, and is thrown again. */
export function asDestinationError(error: unknown): DestinationError {
  if (error instanceof DestinationError) return error;
  if (!(error instanceof LograftError)) throw error;
  return new DestinationError(reasonOf(error), error.message);
}

function reasonOf({ code }: LograftError): DestinationReason {
  if (code === 'NOT_AUTHORIZED') return 'security';
  if (code === 'NOT_FOUND') return 'invalid-destination';
  if (code === 'INVALID_REQUEST') return 'illegal-state';
  return code === 'STORAGE_FULL' ? 'resource-allocation' : 'unavailable';
}
