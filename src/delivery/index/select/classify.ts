/** Labels tracked messages for the selectors of a subscription's consumers. Pure. */
import type { Offset } from '../../../base/units.js';
import { TURN_STEPS } from '../../../base/work-budget.js';
import type { LogRecord } from '../../../records/records.js';
import { readStepsOf } from '../../attributes.js';
import { compileClassifier, NO_LABEL } from '../../filter/classifier.js';
import type { ClassifyRequest } from '../../message-source.js';
import { type IndexedLog, MESSAGE_WORK } from './indexed-log.js';

/**
 * Stops early if the budget runs out, but always works on one message. `onError` gets the exception
 * of a classifier, and returns the message's label.
 */
export function classify(
  log: IndexedLog,
  { position, batches }: ClassifyRequest,
  onError: (error: unknown) => number,
): number[][] {
  const { budget } = log;
  const records = new Map<Offset, LogRecord | null>();
  const recordAt = (offset: Offset): LogRecord | null => {
    if (offset < log.startOffset || offset >= position.seenOffset) return null;
    if (!records.has(offset)) records.set(offset, log.recordAt(offset));
    return records.get(offset) ?? null;
  };
  // A log in memory has no budget of its own.
  budget.left = Math.min(budget.left, TURN_STEPS);
  return batches.map(({ classifier, offsets }) => {
    const labels: number[] = [];
    for (const offset of offsets) {
      if (budget.left <= 0 && records.size > 0) break;
      const record = recordAt(offset);
      let label: number | null;
      try {
        label = record === null ? NO_LABEL : compileClassifier(classifier)(record, budget);
      } catch (error) {
        label = onError(error);
      }
      if (label === null) break;
      labels.push(label);
      budget.left -= MESSAGE_WORK + (record === null ? 0 : readStepsOf(record.headers));
    }
    return labels;
  });
}
