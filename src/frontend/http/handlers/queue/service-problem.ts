/** Translates the errors that service calls throw. */
import type { ErrorCode, LograftError } from '../../../../base/errors.js';
import type { ControlError } from '../../../../control/operations.js';
import { GroupRefusal } from '../../../../service/groups/group-refusal.js';
import { Problem } from '../problem.js';
import { CONTROL_STATUS } from '../topic-admin.js';

const STATUS: Readonly<Partial<Record<ErrorCode, number>>> = {
  INVALID_REQUEST: 400,
  NOT_AUTHORIZED: 403,
  NOT_FOUND: 404,
  CORRUPT: 500,
  CLOSED: 503,
  NOT_CONTROLLER: 503,
  NOT_LEADER: 503,
  TIMED_OUT: 503,
  STORAGE_FULL: 507,
};
const CONFLICTS: readonly unknown[] = ['SECURITY_DISABLED', 'WOULD_LOCK_OUT'];
/** The names that the other HTTP routes use. */
const CODES: Readonly<Record<string, string>> = {
  UNKNOWN_TOPIC_OR_PARTITION: 'UNKNOWN_TOPIC',
  NOT_FOUND: 'RESOURCE_NOT_FOUND',
};

/** Null for an error that no request should cause. `error` is Kafka's name, where there is one. */
export function serviceProblem(thrown: LograftError & { error?: ControlError }): Problem | null {
  const { code, error, message, hint } = thrown;
  if (thrown instanceof GroupRefusal) {
    // What is invalid about such a request is the state of the group.
    const status = code === 'INVALID_REQUEST' ? 409 : (STATUS[code] as number);
    return new Problem(status, thrown.reason, message);
  }
  const refused = CONFLICTS.includes(error) ? 409 : error && CONTROL_STATUS[error];
  const status = refused ?? STATUS[code];
  if (status === undefined) return null;
  const name = error ?? code;
  return new Problem(status, CODES[name] ?? name, hint ? `${message}: ${hint}` : message);
}
