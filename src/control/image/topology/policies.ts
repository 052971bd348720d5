/**
 * Validates policies and finds the one that applies to each queue or exchange. Only the controller
 * runs their patterns, and it stores the result. Patterns such as `^(?!amq\.)` need lookahead,
 * which RE2 lacks, so a time limit bounds backtracking instead.
 */
import { withTimeLimit } from '../../../base/time-limit.js';
import { POLICY_MATCH_MS_MAX, POLICY_PATTERN_LENGTH_MAX } from '../../limits.js';
import { policyKeyProblem } from './queue-arguments.js';
import { failed, type TopologyRefusal } from './refusals.js';
import type { TopologyImage } from './topology-image.js';
import { type Exchange, type Policy, QUEUE_TYPES, type Queue } from './topology-types.js';

const TARGETS: Readonly<Record<Policy['applyTo'], readonly string[]>> = {
  all: ['exchange', ...QUEUE_TYPES],
  exchanges: ['exchange'],
  queues: QUEUE_TYPES,
  classic_queues: ['classic'],
  quorum_queues: ['quorum'],
  streams: ['stream'],
};

export function refusePolicy(policy: Policy): TopologyRefusal | null {
  const problem = problemOf(policy);
  return problem === null ? null : failed(`invalid policy '${policy.name}': ${problem}`);
}

/** The policy of each resource. The highest priority wins, and then the first name. */
export function matchPolicies(
  { policies }: TopologyImage,
  vhost: string,
  resources: readonly (Queue | Exchange)[],
): (Policy | undefined)[] | TopologyRefusal {
  const candidates = [...policies.values()]
    .filter((policy) => policy.vhost === vhost)
    .sort((a, b) => b.priority - a.priority || (a.name < b.name ? -1 : 1))
    .map((policy) => ({ policy, pattern: new RegExp(policy.pattern) }));
  if (candidates.length === 0) return [];
  let running = '';
  const policyOf = (resource: Queue | Exchange) =>
    candidates.find(({ policy, pattern }) => {
      running = policy.name;
      const target = 'topicId' in resource ? resource.type : 'exchange';
      return TARGETS[policy.applyTo].includes(target) && pattern.test(resource.name);
    })?.policy;
  return (
    withTimeLimit(POLICY_MATCH_MS_MAX, () => resources.map(policyOf)) ??
    failed(`the pattern of policy '${running}' takes too long to match`)
  );
}

function problemOf({ name, applyTo, pattern, definition }: Policy): string | null {
  if (name === '') return 'its name is empty';
  if (!Object.hasOwn(TARGETS, applyTo)) return `it cannot apply to '${applyTo}'`;
  if (Object.keys(definition).length === 0) return 'its definition is empty';
  for (const [key, value] of Object.entries(definition)) {
    const problem = policyKeyProblem(key, value);
    if (problem !== null) return `'${key}': ${problem}`;
  }
  return patternProblem(pattern);
}

export function patternProblem(pattern: string): string | null {
  if (pattern.length > POLICY_PATTERN_LENGTH_MAX) {
    return `its pattern is longer than ${POLICY_PATTERN_LENGTH_MAX} characters`;
  }
  // JavaScript would take these parts of RabbitMQ's PCRE syntax for literal text.
  const foreign = /\\[AZzQGKRXhHpP]|\[:\w+:\]/.exec(pattern.replaceAll('\\\\', ''));
  if (foreign !== null) return `its pattern uses ${foreign[0]}, which is not supported`;
  try {
    new RegExp(pattern);
    return null;
  } catch (error) {
    return (error as SyntaxError).message;
  }
}
