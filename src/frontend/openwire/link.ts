/** What the JMS objects of a connection may do with its socket. */
import type { DestinationError } from '../../service/destinations/destination-error.js';
import type { Draft, Request } from './codec/structures.js';

export type Link = {
  /** Deliveries must wait. */
  readonly isCongested: boolean;
  send(command: Draft): void;
  /** For a command that completes while later ones run. Call the result once, with any error. */
  defer(request: Request): (error: unknown) => void;
  /** Tells the application's ExceptionListener, or makes the client fail over. */
  report(error: DestinationError): void;
  close(error: DestinationError): void;
};
