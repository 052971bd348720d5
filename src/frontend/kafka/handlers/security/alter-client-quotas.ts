/** AlterClientQuotas: sets and removes quotas on the controller. */
import type { Outcome } from '../../../../control/operations.js';
import type { alterClientQuotasApi } from '../../../../protocol/kafka/messages/alter-client-quotas.js';
import type { Handler } from '../../handler.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import { decodeEntity } from './quota-entities.js';

/** The request has no timeout of its own. */
const TIMEOUT_MS = 15_000;

export const alterClientQuotas: Handler<typeof alterClientQuotasApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const entries = request.entries.map(({ entity, ops }) => ({
    // The controller refuses an empty entity, and names the valid ones.
    entity: decodeEntity(entity) ?? {},
    changes: ops.map(({ key, value, remove }) => ({ key, value: remove ? null : value })),
  }));
  const operation = { kind: 'alterQuotas', entries, isValidateOnly: request.validateOnly } as const;
  onControlResult(
    context,
    context.control<'alterQuotas'>(operation, TIMEOUT_MS),
    (outcomes) =>
      respond({
        entries: request.entries.map(({ entity }, index) => {
          const { error, message } = outcomes[index] as Outcome;
          return { entity, errorCode: kafkaCode(error ?? 'NONE'), errorMessage: message };
        }),
      }),
    (errorCode, errorMessage) =>
      respond({
        entries: request.entries.map(({ entity }) => ({ entity, errorCode, errorMessage })),
      }),
  );
};
