/** The selector of a topic consumer or a browser, which runs on the consumer's own thread. */
import { LograftError } from '../../base/errors.js';
import { compileSelector, type SelectedRecord } from '../../delivery/filter/selector.js';
import type { Backend } from '../backend.js';
import { turnsOf } from '../turns.js';
import { DestinationError } from './destination-error.js';

/** Returns a promise if the test takes another turn. A cancelled test ends as false. */
export type RecordSelector = (
  record: SelectedRecord,
  isCancelled: () => boolean,
) => boolean | Promise<boolean>;

/** Null for a blank selector. Throws `invalid-selector`. */
export function recordSelectorOf(backend: Backend, text: string): RecordSelector | null {
  try {
    const matches = compileSelector(text);
    if (matches === null) return null;
    const turns = turnsOf(backend);
    return (record, isCancelled) =>
      turns.decide(text.length, record.headers, (budget) => matches(record, budget), isCancelled);
  } catch (error) {
    if (!(error instanceof LograftError)) throw error;
    throw new DestinationError('invalid-selector', error.message);
  }
}
