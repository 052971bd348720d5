/**
 * Shared by AlterConfigs and IncrementalAlterConfigs. Each resource gets its own result. Only topic
 * configs are dynamic; broker settings come from cluster.yml. Deleting a broker config succeeds as
 * a no-op, because kafka-reassign-partitions.sh does that to clear throttles.
 */
import type { ConfigChange } from '../../../../control/operations.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import { RESOURCE_BROKER, RESOURCE_TOPIC } from './config-codes.js';
import type { ShardService } from '../../../../service/service.js';

export type Alteration = {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly changes: readonly ConfigChange[];
  /** The validation error, or null. */
  readonly problem: string | null;
};

type Result = {
  readonly errorCode: number;
  readonly errorMessage: string | null;
  readonly resourceType: number;
  readonly resourceName: string;
};

const ALTER_MS_MAX = 30_000;

const BROKER_HINT =
  'only topic configs can be changed at run time; change broker settings in cluster.yml';

/** Results that do not need the controller come first in the response. */
export function alterTopicConfigs(
  context: ShardService,
  alterations: readonly Alteration[],
  isValidateOnly: boolean,
  respond: (response: { readonly responses: readonly Result[] }) => void,
): void {
  const settled: Result[] = [];
  const accepted: Alteration[] = [];
  for (const alteration of alterations) {
    const isTopic = alteration.resourceType === RESOURCE_TOPIC;
    const problem = alteration.problem ?? (isTopic || isNoChange(alteration) ? null : BROKER_HINT);
    if (problem !== null) {
      settled.push(resultOf(alteration, kafkaCode('INVALID_REQUEST'), problem));
    } else if (isTopic) accepted.push(alteration);
    else settled.push(resultOf(alteration, kafkaCode('NONE'), null));
  }
  if (accepted.length === 0) return respond({ responses: settled });
  const topics = accepted.map(({ resourceName, changes }) => ({ name: resourceName, changes }));
  onControlResult(
    context.control({ kind: 'alterConfigs', topics, isValidateOnly }, ALTER_MS_MAX),
    (outcomes) => {
      const results = outcomes.map(({ error, message }, i) =>
        resultOf(accepted[i] as Alteration, kafkaCode(error ?? 'NONE'), message),
      );
      respond({ responses: [...settled, ...results] });
    },
    (errorCode, message) => {
      const results = accepted.map((alteration) => resultOf(alteration, errorCode, message));
      respond({ responses: [...settled, ...results] });
    },
  );
}

/** Brokers have no dynamic configs, so deleting them changes nothing. */
function isNoChange({ resourceType, changes }: Alteration): boolean {
  return resourceType === RESOURCE_BROKER && changes.every((c) => c.operation === 'delete');
}

function resultOf(
  { resourceType, resourceName }: Alteration,
  errorCode: number,
  errorMessage: string | null,
): Result {
  return { errorCode, errorMessage, resourceType, resourceName };
}
