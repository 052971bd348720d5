/** Permission checks that fail with a Problem, and the topics that a principal may list. */
import type { TopicImage } from '../../../control/image/image.js';
import { type Access, denialMessage } from '../../../service/access/access.js';
import type { Permission } from '../access/route-rule.js';
import type { HttpContext } from './context.js';
import { Problem } from './problem.js';

/** Throws Problem 403 or 503, whether or not the resource exists. */
export function mustBeAllowed(
  access: Access,
  operation: Permission['operation'],
  resource: Permission['resource'],
  name: string,
): void {
  if (access.authorize(operation, resource, name)) return;
  mustHaveAcls(access);
  const text = denialMessage(operation, resource, name);
  throw new Problem(403, `${resource}_AUTHORIZATION_FAILED`, text);
}

/** Throws Problem 503, because clients would not retry a 403 or an empty listing. */
export function mustHaveAcls(access: Access): void {
  if (!access.isLoading) return;
  throw new Problem(503, 'STARTING', 'this node is starting and has not loaded the ACLs yet');
}

export function visibleTopics(context: HttpContext): TopicImage[] {
  const topics = [...context.image().topics.values()];
  return topics.filter(({ name }) => context.access.allows('DESCRIBE', 'TOPIC', name));
}
