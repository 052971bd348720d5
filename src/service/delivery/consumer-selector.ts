/** A consumer's selector, as a part of its lease requests. */
import { LograftError } from '../../base/errors.js';
import type { LeaseRequest } from '../../delivery/dispatcher-calls.js';
import { compileSelector } from '../../delivery/filter/selector.js';
import { INTERNAL_ERROR_TEXT } from '../../observability/error-boundary.js';

export type Selecting = Pick<LeaseRequest, 'selector'>;

export const SELECTOR_FAILED_TEXT = `the selector failed on a message: ${INTERNAL_ERROR_TEXT}`;

export function selectorFailure(): LograftError {
  return new LograftError('INVALID_REQUEST', SELECTOR_FAILED_TEXT);
}

/** A blank selector is none. Throws INVALID_REQUEST. */
export function selectingOf(selector = ''): Selecting {
  return compileSelector(selector) === null ? {} : { selector };
}
