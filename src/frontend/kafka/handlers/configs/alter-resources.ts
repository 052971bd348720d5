/** Shared by AlterConfigs and IncrementalAlterConfigs. Each resource gets its own result. */
import { refuseDynamicConfigs } from '../../../../control/image/dynamic-configs.js';
import type { ConfigChange, Outcome } from '../../../../control/operations.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import { RESOURCE_BROKER, RESOURCE_GROUP, RESOURCE_TOPIC } from './config-codes.js';
import type { ShardService } from '../../../../service/service.js';

export type Alteration = {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly changes: readonly ConfigChange[];
  /** Deletes the configs that `changes` does not name. */
  readonly isReplacement: boolean;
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

/** Results that do not need the controller come first in the response. */
export function alterResources(
  context: ShardService,
  alterations: readonly Alteration[],
  isValidateOnly: boolean,
  respond: (response: { readonly responses: readonly Result[] }) => void,
): void {
  const responses: Result[] = [];
  const ofTopics: Alteration[] = [];
  const others: Alteration[] = [];
  for (const alteration of alterations) {
    const outcome = localOutcome(context, alteration);
    if (outcome === null)
      (alteration.resourceType === RESOURCE_TOPIC ? ofTopics : others).push(alteration);
    else responses.push(resultOf(alteration, kafkaCode(outcome.error ?? 'NONE'), outcome.message));
  }
  if (responses.length === alterations.length) return respond({ responses });
  const add = (result: Result): void => {
    if (responses.push(result) === alterations.length) respond({ responses });
  };
  if (ofTopics.length > 0) {
    const topics = ofTopics.map((alteration) => topicChanges(context, alteration));
    const operation = { kind: 'alterConfigs', topics, isValidateOnly } as const;
    collect(context, ofTopics, context.control(operation, ALTER_MS_MAX), add);
  }
  if (others.length > 0) {
    const resources = others.map(({ resourceType, resourceName: name, changes, isReplacement }) => {
      const type = resourceType === RESOURCE_BROKER ? 'broker' : 'group';
      return { type, name, changes, isReplacement } as const;
    });
    const operation = { kind: 'alterDynamicConfigs', resources, isValidateOnly } as const;
    collect(context, others, context.control(operation, ALTER_MS_MAX), add);
  }
}

/** Null if the controller decides. */
function localOutcome(context: ShardService, alteration: Alteration): Outcome | null {
  const { resourceType, changes, problem } = alteration;
  if (problem !== null) return { error: 'INVALID_REQUEST', message: problem };
  if (resourceType === RESOURCE_TOPIC) return null;
  if (resourceType !== RESOURCE_BROKER && resourceType !== RESOURCE_GROUP) {
    return { error: 'INVALID_REQUEST', message: `resource type ${resourceType} is not supported` };
  }
  // A controller of an older release would not respond.
  const refusal = context.isCurrent() ? refuseDynamicConfigs(context.image()) : null;
  if (refusal === null) return null;
  // Nothing is stored yet, and kafka-reassign-partitions.sh deletes throttles after every move.
  const isDeletion = changes.every(({ operation }) => operation === 'delete');
  return isDeletion ? { error: null, message: null } : refusal;
}

/** A replacement deletes what this broker's image has. Clients send it to the controller. */
function topicChanges(context: ShardService, { resourceName, changes, isReplacement }: Alteration) {
  const named = new Set(changes.map(({ name }) => name));
  const deletions = Object.keys(context.image().topics.get(resourceName)?.configs ?? {})
    .filter((name) => isReplacement && !named.has(name))
    .map((name): ConfigChange => ({ name, operation: 'delete', value: null }));
  return { name: resourceName, changes: [...deletions, ...changes] };
}

function collect(
  context: ShardService,
  alterations: readonly Alteration[],
  call: Promise<{ readonly value: readonly Outcome[] }>,
  add: (result: Result) => void,
): void {
  onControlResult(
    context,
    call,
    (outcomes) => {
      for (const [i, { error, message }] of outcomes.entries()) {
        add(resultOf(alterations[i] as Alteration, kafkaCode(error ?? 'NONE'), message));
      }
    },
    (errorCode, message) => {
      for (const alteration of alterations) add(resultOf(alteration, errorCode, message));
    },
  );
}

function resultOf(
  { resourceType, resourceName }: Alteration,
  errorCode: number,
  errorMessage: string | null,
): Result {
  return { errorCode, errorMessage, resourceType, resourceName };
}
