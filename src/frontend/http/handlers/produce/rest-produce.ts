/** Produces records for a REST Proxy v2 request, and reports an offset or an error for each. */
import type { TopicImage } from '../../../../control/image/image.js';
import type { HttpContext } from '../context.js';
import { Problem } from '../problem.js';
import { mainProblem, type RecordLocation, produceRecords } from './produce.js';
import type { RecordDraft } from './record-input.js';
import { type RestError, restErrorOf } from '../rest-codes.js';

/** How keys and values are embedded in JSON. */
export type EmbeddedFormat = 'json' | 'binary';

export type RestOffset = {
  readonly partition: number | null;
  readonly offset: number | null;
  /** 1: not retriable. 2: retriable, and the record may have been written. */
  readonly error_code: 1 | 2 | null;
  readonly error: string | null;
};

export type RestProduced = Partial<RestError> & {
  readonly offsets: readonly RestOffset[];
  readonly key_schema_id: null;
  readonly value_schema_id: null;
};

const PRODUCE_MS = 30_000;

/** The status is 200 if any record was acknowledged. Throws Problem when nothing was tried. */
export async function produceRest(
  context: HttpContext,
  topic: TopicImage,
  drafts: readonly RecordDraft[],
  onSubmitted: () => void,
): Promise<{ status: number; body: RestProduced }> {
  const query = { partition: null, acks: -1, timeoutMs: PRODUCE_MS, onSubmitted } as const;
  const result = await produceRecords(context, topic, drafts, query);
  const body = { offsets: result.map(restOffsetOf), key_schema_id: null, value_schema_id: null };
  const problem = result.every((outcome) => outcome instanceof Problem)
    ? mainProblem(result)
    : null;
  if (problem === null) return { status: 200, body };
  return { status: problem.status, body: { ...restErrorOf('v2', problem), ...body } };
}

function restOffsetOf(outcome: RecordLocation | Problem): RestOffset {
  if (!(outcome instanceof Problem)) return { ...outcome, error_code: null, error: null };
  const { status, message } = outcome;
  return { partition: null, offset: null, error_code: status >= 500 ? 2 : 1, error: message };
}
