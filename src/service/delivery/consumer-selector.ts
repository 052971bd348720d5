/** A consumer's selector, as a part of its lease requests. */
import type { LeaseRequest } from '../../delivery/dispatcher-calls.js';
import { compileSelector } from '../../delivery/filter/selector.js';

export type Selecting = Pick<LeaseRequest, 'selector'>;

/** A blank selector is none. Throws INVALID_REQUEST. */
export function selectingOf(selector = ''): Selecting {
  return compileSelector(selector) === null ? {} : { selector };
}
