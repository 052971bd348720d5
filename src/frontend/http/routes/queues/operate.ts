/** Operations on a whole subscription: pause, resume, purge, seek and redrive. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static, type TObject } from 'typebox';
import type { StartPosition } from '../../../../service/queues/queue-types.js';
import { needs } from '../../access/route-rule.js';
import { badRequest } from '../../handlers/problem.js';
import { positionOf } from '../../handlers/queue/time-input.js';
import { responses } from '../../openapi.js';
import { COUNT_MAX } from '../../parameters.js';
import { checkDistinct, NEW_OFFSET, Plan, SEEK_OPTIONS, seekRequestOf } from '../seek-schemas.js';
import { type ActionCall, addAction } from './action.js';
import { nullable, optionalInteger, optionalText } from './message-schemas.js';
import { LOCATION } from './stored-message.js';

const SWITCHES = [
  ['pause', 'Stop delivering messages. Sends and existing leases are not affected.'],
  ['resume', 'Resume delivering messages.'],
] as const;

const purge = {
  summary: 'Drop every message that is not leased.',
  options: {},
  response: responses(200, 'How many were dropped.', Type.Object({ count: Type.Integer() })),
};
const seek = {
  summary: 'End all leases, skip the messages before a position, and deliver the rest again.',
  options: {
    to: SEEK_OPTIONS.to,
    offset: SEEK_OPTIONS.offset,
    partition: optionalInteger('the partition of the offset', 0, COUNT_MAX),
    offsets: Type.Optional(Type.Array(Type.Object(NEW_OFFSET), { minItems: 1 })),
  },
  response: responses(
    200,
    'The new positions.',
    Type.Object({ offsets: Type.Array(Type.Object(LOCATION)) }),
  ),
};
const previewSeek = {
  summary: 'Compute the offsets of a seek, without changing anything.',
  options: SEEK_OPTIONS,
  response: responses(200, 'Pass its `partitions` to a seek as `offsets`.', Plan),
};
const redrive = {
  summary: 'Move the available messages of this dead-letter queue back to their origins.',
  options: {
    max: optionalInteger('a number of messages', 1, COUNT_MAX),
    to: optionalText('names a topic to use instead of the origins'),
  },
  response: responses(
    200,
    'How many were moved. Refused messages stay in this queue.',
    Type.Object({
      count: Type.Integer(),
      refusedCount: Type.Integer(),
      refusal: nullable(Type.String()),
    }),
  ),
};

export function operateRoutes(app: FastifyInstance): void {
  for (const [name, summary] of SWITCHES) {
    // The service checks ALTER_CONFIGS, whose resource depends on the subscription.
    const access = needs('DESCRIBE', 'TOPIC');
    const schema = { summary, access, options: {}, response: responses(204, 'Done.', null) };
    addAction(app, name, schema, async ({ service, ref, reply }) => {
      await service.queues[name](ref);
      return reply.code(204).send();
    });
  }
  addAction(app, 'purge', purge, ({ service, ref }) => service.queues.purge(ref));
  addAction(app, 'seek', seek, async (call) => ({
    offsets: await call.service.queues.seek(call.ref, seekTarget(call)),
  }));
  addAction(app, 'preview-seek', previewSeek, ({ service, ref, options }) =>
    service.queues.previewSeek(ref, seekRequestOf(options)),
  );
  addAction(app, 'redrive', redrive, ({ service, ref, options }) =>
    service.queues.redrive(ref, { countMax: options.max, topic: options.to }),
  );
}

function seekTarget(call: ActionCall<Static<TObject<typeof seek.options>>>): StartPosition {
  const { to, offset, partition, offsets } = call.options;
  if (offsets !== undefined) {
    if ((to ?? offset ?? partition) !== undefined) throw badRequest('give offsets by itself');
    checkDistinct(offsets);
    return { offsets };
  }
  if (to !== undefined && (offset ?? partition) === undefined) return positionOf('to', to);
  if (to !== undefined || offset === undefined) {
    throw badRequest('give either to (earliest, latest or a time), or offset and partition');
  }
  const { topic } = call.service.queues.resolve(call.ref, 'READ');
  if (partition === undefined && topic.partitions.length > 1) {
    throw badRequest(`${topic.name} has several partitions: give partition with offset`);
  }
  return { offsets: [{ partition: partition ?? 0, offset }] };
}
