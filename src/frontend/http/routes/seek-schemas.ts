/** The request and the response of a preview, which offset resets and queue seeks share. */
import Type, { type Static, type TObject } from 'typebox';
import type { SeekRequest } from '../../../service/queues/seek-plan.js';
import { badRequest } from '../handlers/problem.js';
import { positionOf } from '../handlers/queue/time-input.js';
import { COUNT_MAX } from '../parameters.js';
import { optionalInteger, optionalText } from './queues/message-schemas.js';

const OFFSET_MAX = Number.MAX_SAFE_INTEGER;
const Partition = Type.Integer({ minimum: 0, maximum: COUNT_MAX });
const Offset = Type.Integer({ minimum: 0, maximum: OFFSET_MAX });

export const NEW_OFFSET = { partition: Partition, offset: Offset };
export const OFFSET_CHANGE = { ...NEW_OFFSET, previousOffset: Type.Union([Offset, Type.Null()]) };

export const SEEK_OPTIONS = {
  to: optionalText('is earliest, latest or a time in ISO 8601 with a zone'),
  offset: optionalInteger('an offset', 0, OFFSET_MAX),
  shift: optionalInteger('the distance from the current offset', -OFFSET_MAX, OFFSET_MAX),
  partitions: Type.Optional(Type.Array(Partition, { minItems: 1, description: 'all by default' })),
};

export const Plan = Type.Object({
  topic: Type.String(),
  topicId: Type.String(),
  partitions: Type.Array(
    Type.Object({
      ...OFFSET_CHANGE,
      startOffset: Offset,
      endOffset: Offset,
      isClamped: Type.Boolean({ description: 'the requested offset was outside the log' }),
      skipped: Type.Integer({ description: 'offsets that would not be read' }),
      repeated: Type.Integer({ description: 'offsets that would be read again' }),
    }),
  ),
});

export function seekRequestOf(options: Static<TObject<typeof SEEK_OPTIONS>>): SeekRequest {
  const { to, offset, shift, partitions } = options;
  if ([to, offset, shift].filter((given) => given !== undefined).length === 1) {
    if (to !== undefined) return { to: positionOf('to', to), partitions };
    if (offset !== undefined) return { to: { offset }, partitions };
    if (shift !== undefined) return { to: { shift }, partitions };
  }
  throw badRequest('give exactly one of to (earliest, latest or a time), offset and shift');
}

export function checkDistinct(offsets: readonly { readonly partition: number }[]): void {
  if (new Set(offsets.map(({ partition }) => partition)).size === offsets.length) return;
  throw badRequest('a partition is listed more than once');
}
