/** What the errors of a group coordinator mean for a consumer instance. */
import type { GroupError } from '../../../../groups/group-types.js';
import { Problem } from '../problem.js';

export function noCoordinator(groupId: string): Problem {
  return new Problem(503, 'NO_COORDINATOR', `the coordinator of group ${groupId} is unavailable`);
}

export function groupProblem(error: GroupError, text: string): Problem {
  return new Problem(error.endsWith('_AUTHORIZATION_FAILED') ? 403 : 409, error, text);
}
