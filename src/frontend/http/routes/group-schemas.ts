/** The response schemas of the `/groups` routes. */
import Type from 'typebox';
import { pageSchema } from './admin/listing.js';
import { nullable } from './queues/message-schemas.js';

const LISTED = {
  groupId: Type.String(),
  type: Type.Enum(['classic', 'consumer', 'share']),
  state: Type.String(),
  protocolType: Type.String({ description: 'empty for a group that only stores offsets' }),
};
const LAG_SUM = {
  lag: nullable(Type.Integer({ description: 'over the partitions whose lag is known' })),
  unavailableCount: Type.Integer({ description: 'partitions whose leader did not respond' }),
};

export const Member = Type.Object({
  memberId: Type.String(),
  instanceId: nullable(Type.String()),
  clientId: Type.String(),
  host: Type.String(),
  assignment: Type.Array(
    Type.Object({ topic: Type.String(), partitions: Type.Array(Type.Integer()) }),
  ),
});

export const Summary = Type.Object({
  ...LISTED,
  ...LAG_SUM,
  memberCount: nullable(Type.Integer({ description: 'null if it could not be described' })),
  topics: Type.Array(Type.String()),
});

export const Details = Type.Object({
  ...LISTED,
  ...LAG_SUM,
  assignor: Type.String(),
  coordinator: Type.Integer({ description: 'a node id, or -1' }),
  members: Type.Array(Member),
  topics: Type.Array(Type.Object({ topic: Type.String(), ...LAG_SUM })),
  partitions: pageSchema(
    Type.Object({
      topic: Type.String(),
      partition: Type.Integer(),
      committedOffset: nullable(Type.Integer()),
      endOffset: nullable(Type.Integer()),
      lag: nullable(Type.Integer()),
      memberId: nullable(Type.String()),
    }),
  ),
});
