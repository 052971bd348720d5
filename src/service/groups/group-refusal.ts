/** The errors of a refused group operation. */
import { type ErrorCode, LograftError } from '../../base/errors.js';
import type { GroupError } from '../../groups/group-types.js';

type Reason = GroupError | 'UNKNOWN_GROUP' | 'NO_COORDINATOR' | 'STALE_PREVIEW';

const SHOWN_CHARS_MAX = 249;

export class GroupRefusal extends LograftError {
  readonly reason: Reason;

  constructor(reason: Reason, message: string) {
    super(codeOf(reason), message);
    this.reason = reason;
  }
}

export function unknownGroup(groupId: string): GroupRefusal {
  return new GroupRefusal('UNKNOWN_GROUP', `there is no consumer group ${quoted(groupId)}`);
}

export function noCoordinator(groupId: string): GroupRefusal {
  const message = `the coordinator of group ${quoted(groupId)} is unavailable`;
  return new GroupRefusal('NO_COORDINATOR', message);
}

export function groupNotEmpty(groupId: string): GroupRefusal {
  const message = `group ${quoted(groupId)} has active members: stop its consumers first`;
  return new GroupRefusal('NON_EMPTY_GROUP', message);
}

/** Translates a coordinator's error. `action` is a verb such as `delete`. */
export function refusalOf(error: GroupError, action: string, groupId: string): GroupRefusal {
  if (error === 'GROUP_ID_NOT_FOUND') return unknownGroup(groupId);
  if (error === 'NON_EMPTY_GROUP') return groupNotEmpty(groupId);
  return new GroupRefusal(error, `cannot ${action} group ${quoted(groupId)}: ${error}`);
}

function codeOf(reason: Reason): ErrorCode {
  if (reason === 'UNKNOWN_GROUP') return 'NOT_FOUND';
  if (reason === 'NO_COORDINATOR') return 'TIMED_OUT';
  return reason.endsWith('_AUTHORIZATION_FAILED') ? 'NOT_AUTHORIZED' : 'INVALID_REQUEST';
}

function quoted(groupId: string): string {
  return JSON.stringify(groupId.slice(0, SHOWN_CHARS_MAX));
}
