/**
 * Validates policies and finds the one that applies to each queue or exchange. Only the controller
 * runs their patterns, and it stores the result. Patterns such as `^(?!amq\.)` need lookahead,
 * which RE2 lacks, so a time limit bounds backtracking instead. It counts slices, so that a pause
 * of the thread costs a harmless pattern only one, however long it lasts.
 */
import { withTimeLimit } from '../../../base/time-limit.js';
import {
  POLICY_NAMES_PER_SLICE,
  POLICY_PATTERN_LENGTH_MAX,
  POLICY_PATTERN_SLICES,
  POLICY_SLICE_MS,
  POLICY_SLICES_MAX,
} from '../../limits.js';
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
  runSlice: (ms: number, work: () => void) => void = withTimeLimit,
): (Policy | undefined)[] | TopologyRefusal {
  const candidates = [...policies.values()]
    .filter((policy) => policy.vhost === vhost)
    .sort((a, b) => b.priority - a.priority || (a.name < b.name ? -1 : 1))
    .map((policy) => ({ policy, pattern: new RegExp(policy.pattern), slices: 0 }));
  if (candidates.length === 0 || resources.length === 0) return [];
  const matched = resources.map((): Policy | undefined => undefined);
  // A slice can end anywhere, so the progress is one number, and a step can be repeated.
  let step = 0;
  const current = () => candidates[Math.floor(step / resources.length)];
  const resume = (): void => {
    for (let each = current(); each !== undefined; step++, each = current()) {
      const index = step % resources.length;
      if (matched[index] !== undefined) continue;
      const { policy, pattern } = each;
      const resource = resources[index] as Queue | Exchange;
      const target = 'topicId' in resource ? resource.type : 'exchange';
      if (TARGETS[policy.applyTo].includes(target) && pattern.test(resource.name)) {
        matched[index] = policy;
      }
    }
  };
  const slicesMax = POLICY_PATTERN_SLICES + Math.floor(resources.length / POLICY_NAMES_PER_SLICE);
  for (let slice = 0; slice < POLICY_SLICES_MAX; slice++) {
    runSlice(POLICY_SLICE_MS, resume);
    const running = current();
    if (running === undefined) return matched;
    if (++running.slices === slicesMax) {
      return failed(`the pattern of policy '${running.policy.name}' takes too long to match`);
    }
  }
  return failed(`the policies of vhost '${vhost}' take too long to match`);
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
