/**
 * The `/groups` routes: lag, offset resets and deletion. The group is a query parameter, because a
 * path cannot hold every id: clients normalize `.` and `..` away.
 */
import type { FastifyInstance } from 'fastify';
import Type, { type Static, type TObject } from 'typebox';
import { deleteGroup } from '../../../service/groups/delete-group.js';
import { listGroups } from '../../../service/groups/describe-groups.js';
import { groupDetails, summarizeGroups } from '../../../service/groups/group-summaries.js';
import { previewReset, resetOffsets } from '../../../service/groups/reset-offsets.js';
import { needs, PER_ITEM } from '../access/route-rule.js';
import { JSON_TYPE } from '../body/body.js';
import { badRequest } from '../handlers/problem.js';
import { responses } from '../openapi.js';
import { checkedBody } from '../validation.js';
import { PAGING, pageOf, pageSchema } from './admin/listing.js';
import { Details, Summary } from './group-schemas.js';
import { closedObject } from './queues/action.js';
import { optionalText } from './queues/message-schemas.js';
import { checkDistinct, OFFSET_CHANGE, Plan, SEEK_OPTIONS, seekRequestOf } from './seek-schemas.js';

type Route<S extends { querystring: TObject }> = { Querystring: Static<S['querystring']> };

const GROUP = { group: Type.String({ description: 'is a group id' }) };
const Preview = closedObject({ topic: Type.String(), ...SEEK_OPTIONS });
/** Open, so that a preview can be sent back as it is. */
const Reset = Type.Object({
  topic: Type.String(),
  topicId: Type.String(),
  partitions: Type.Array(Type.Object(OFFSET_CHANGE), { minItems: 1 }),
});

const list = {
  summary: 'List classic, consumer and share groups with their lag.',
  access: PER_ITEM,
  querystring: closedObject(PAGING),
  response: responses(200, 'One page, by id.', pageSchema(Summary)),
};
const describe = {
  summary: 'The members of a group, and its offset and lag in each partition.',
  access: needs('DESCRIBE', 'GROUP'),
  querystring: closedObject({
    ...GROUP,
    topic: optionalText('limits the partitions to one topic'),
    sort: Type.Optional(
      Type.Enum(['partition', 'lag'], { description: 'must be partition or lag' }),
    ),
    offset: PAGING.offset,
    limit: PAGING.limit,
  }),
  response: responses(200, 'The group, with one page of its partitions.', Details),
};
const preview = {
  summary: 'Compute the offsets of a reset, without changing anything.',
  access: needs('READ', 'GROUP'),
  querystring: closedObject(GROUP),
  requestBody: { [JSON_TYPE]: Preview },
  response: responses(200, 'The old and new offset of each partition.', Plan),
};
const reset = {
  summary: 'Store the offsets of a preview. The group must have no members.',
  access: needs('READ', 'GROUP'),
  querystring: closedObject(GROUP),
  requestBody: { [JSON_TYPE]: Reset },
  response: responses(204, 'Done.', null),
};
const remove = {
  summary: 'Delete a group that has no members, with its offsets.',
  access: needs('DELETE', 'GROUP'),
  querystring: closedObject(GROUP),
  response: responses(204, 'Done.', null),
};

export function groupRoutes(app: FastifyInstance): void {
  app.get<Route<typeof list>>('/groups', { schema: list }, async ({ service, query }) => {
    const { total, items } = pageOf(await listGroups(service), query, ({ groupId }) => [groupId]);
    return { total, items: await summarizeGroups(service, items) };
  });

  app.get<Route<typeof describe>>('/groups/describe', { schema: describe }, async (request) => {
    const { service, query } = request;
    const details = await groupDetails(service, query.group);
    const selected = details.partitions.filter(({ topic }) => topic === (query.topic ?? topic));
    if (query.sort === 'lag') selected.sort((a, b) => (b.lag ?? -1) - (a.lag ?? -1));
    return { ...details, partitions: pageOf(selected, query, () => []) };
  });

  app.post<Route<typeof preview>>('/groups/preview-reset', { schema: preview }, (request) => {
    const body = checkedBody(request, Preview, badRequest);
    return previewReset(request.service, request.query.group, body.topic, seekRequestOf(body));
  });

  app.post<Route<typeof reset>>('/groups/reset', { schema: reset }, async (request, reply) => {
    const body = checkedBody(request, Reset, badRequest);
    checkDistinct(body.partitions);
    await resetOffsets(request.service, request.query.group, body);
    return reply.code(204).send();
  });

  app.delete<Route<typeof remove>>('/groups', { schema: remove }, async (request, reply) => {
    await deleteGroup(request.service, request.query.group);
    return reply.code(204).send();
  });
}
