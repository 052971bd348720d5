/** DescribeClientQuotas: lists the quotas in this node's image that match a filter (KIP-546). */
import type { ErrorName } from '../../../../protocol/kafka/errors.js';
import type { describeClientQuotasApi } from '../../../../protocol/kafka/messages/describe-client-quotas.js';
import type { EntityType, Quota } from '../../../../security/quota/quota-entity.js';
import type { Handler } from '../../handler.js';
import { kafkaCode } from '../error-code.js';
import { decodeEntity, encodeEntity } from './quota-entities.js';

const [MATCH_EXACT, MATCH_DEFAULT, MATCH_ANY] = [0, 1, 2];

export const describeClientQuotas: Handler<typeof describeClientQuotasApi> = (
  context,
  { components, strict },
  _info,
  respond,
) => {
  const fail = (error: ErrorName, errorMessage: string | null): void =>
    respond({ errorCode: kafkaCode(error), errorMessage, entries: null });
  if (!context.access.authorize('DESCRIBE_CONFIGS', 'CLUSTER'))
    return fail('CLUSTER_AUTHORIZATION_FAILED', null);
  if (!context.isCurrent()) return fail('REQUEST_TIMED_OUT', 'This node is starting.');
  const names = decodeEntity(
    components.map(({ entityType, match }) => ({ entityType, entityName: match })),
  );
  if (names === null || (names.ip !== undefined && components.length > 1))
    return fail('INVALID_REQUEST', 'The filter must have a user, a client-id, both, or an ip.');
  const isValid = components.every(({ matchType, match }) =>
    (match === null ? [MATCH_DEFAULT, MATCH_ANY] : [MATCH_EXACT]).includes(matchType),
  );
  if (!isValid) return fail('INVALID_REQUEST', 'Match type 0 takes a name; 1 and 2 take none.');
  const matches = ({ entity }: Quota): boolean =>
    (!strict || Object.keys(entity).length === components.length) &&
    components.every(({ entityType, matchType }) => {
      const type = entityType as EntityType;
      return matchType === MATCH_ANY ? type in entity : entity[type] === names[type];
    });
  const entries = [...context.image().quotas.values()].filter(matches).map((quota) => ({
    entity: encodeEntity(quota.entity),
    values: Object.entries(quota.values).map(([key, value]) => ({ key, value })),
  }));
  respond({ errorCode: kafkaCode('NONE'), errorMessage: null, entries });
};
