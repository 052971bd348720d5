/** The error of a refused topology operation. */
import { type ErrorCode, LograftError } from '../../base/errors.js';
import type { TopologyReason } from '../../control/operations.js';

export class TopologyError extends LograftError {
  /** The name of AMQP's reply code. */
  readonly reason: TopologyReason;

  constructor({ reason, message }: { reason: TopologyReason; message: string | null }) {
    super(CODES[reason], message ?? reason);
    this.reason = reason;
  }
}

const CODES: Readonly<Record<TopologyReason, ErrorCode>> = {
  ACCESS_REFUSED: 'NOT_AUTHORIZED',
  NOT_FOUND: 'NOT_FOUND',
  PRECONDITION_FAILED: 'INVALID_REQUEST',
  RESOURCE_LOCKED: 'INVALID_REQUEST',
};
