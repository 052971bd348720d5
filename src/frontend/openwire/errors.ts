/** The Java exceptions that clients get. Jakarta clients rename the `javax.jms` package. */
import {
  DestinationError,
  type DestinationReason,
} from '../../service/destinations/destination-error.js';
import { MalformedError } from './codec/malformed-error.js';
import type { Throwable } from './codec/structures.js';

export type Failure = DestinationError | MalformedError;

const CLASS_NAMES: Readonly<Record<DestinationReason, string>> = {
  // The client makes it a JMSSecurityException, and stops failing over if the login was refused.
  security: 'java.lang.SecurityException',
  'invalid-destination': 'javax.jms.InvalidDestinationException',
  'invalid-selector': 'javax.jms.InvalidSelectorException',
  'invalid-client-id': 'javax.jms.InvalidClientIDException',
  'invalid-message': 'javax.jms.MessageFormatException',
  'illegal-state': 'javax.jms.JMSException',
  'resource-allocation': 'javax.jms.ResourceAllocationException',
  'rolled-back': 'javax.jms.TransactionRolledBackException',
  unavailable: 'javax.jms.JMSException',
};

export function throwableOf(error: Failure): Throwable {
  const className =
    error instanceof DestinationError ? CLASS_NAMES[error.reason] : 'java.io.IOException';
  return { className, message: error.message };
}

export function unsupported(features: string): DestinationError {
  return new DestinationError('illegal-state', `lograft does not support ${features}`);
}

export function tooMany(what: string, max: number): DestinationError {
  return new DestinationError('resource-allocation', `a connection has at most ${max} ${what}`);
}

export function required<T>(value: T | null, name: string): T {
  if (value === null) throw new MalformedError(`the ${name} is missing`);
  return value;
}
