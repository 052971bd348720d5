/** Labels tracked messages for the selectors of a subscription's consumers. Pure. */
import type { Offset } from '../../../base/units.js';
import type { LogRecord } from '../../../records/records.js';
import { compileClassifier, NO_LABEL } from '../../filter/classifier.js';
import type { ClassifyRequest } from '../../message-source.js';
import { type IndexedLog, MESSAGE_WORK } from './indexed-log.js';

/** A few milliseconds. A log in memory has no budget of its own. */
const WORK_MAX = 400_000;

/** Stops early if the budget runs out, but always labels one message. */
export function classify(log: IndexedLog, { position, batches }: ClassifyRequest): number[][] {
  const { budget } = log;
  const records = new Map<Offset, LogRecord | null>();
  const recordAt = (offset: Offset): LogRecord | null => {
    if (offset < log.startOffset || offset >= position.seenOffset) return null;
    if (!records.has(offset)) records.set(offset, log.recordAt(offset));
    return records.get(offset) ?? null;
  };
  budget.left = Math.min(budget.left, WORK_MAX);
  return batches.map(({ classifier, offsets }) => {
    const labels: number[] = [];
    for (const offset of offsets) {
      if (budget.left <= 0 && records.size > 0) break;
      const record = recordAt(offset);
      labels.push(record === null ? NO_LABEL : compileClassifier(classifier)(record));
      budget.left -= MESSAGE_WORK + classifier.length / 4;
    }
    return labels;
  });
}
