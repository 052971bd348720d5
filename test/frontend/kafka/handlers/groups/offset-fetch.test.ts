/** OffsetFetch during and after a coordinator change. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { OffsetFetchResponse as GroupOffsets } from '#src/groups/group-types.js';
import { offsetFetch } from '#src/frontend/kafka/handlers/groups/offset-fetch.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { CloseConnection, type RequestInfo } from '#src/frontend/kafka/handler.js';
import type { ShardService } from '#src/service/service.js';

const MOVING: GroupOffsets = { groupId: 'g', error: 'NOT_COORDINATOR', topics: [] };

/** The answer in both shapes of the request: one group, and a list of them. */
function answers(toGroup: (groupId: string) => GroupOffsets | null): unknown[] {
  const callGroup = (
    _method: string,
    groupId: string,
    _request: unknown,
    done: (response: GroupOffsets | null) => void,
  ): void => done(toGroup(groupId));
  const context = { callGroup } as unknown as ShardService;
  const found: unknown[] = [];
  for (const apiVersion of [7, 9]) {
    const topics = [{ name: 't', partitionIndexes: [0] }];
    const groups = ['g', 'other'].map((groupId) => ({ groupId, topics }));
    const request = { groupId: 'g', topics, groups, requireStable: false };
    const info = { apiVersion } as RequestInfo;
    offsetFetch(context, request as never, info, (response) => found.push(response));
  }
  return found;
}

test('a coordinator change during the request closes the connection', () => {
  const all = answers((groupId) =>
    groupId === 'g' ? MOVING : { ...MOVING, groupId, error: null },
  );
  assert.is(all.length, 2);
  assert.ok(all.every((answer) => answer instanceof CloseConnection));
});

test('other nodes return NOT_COORDINATOR', () => {
  const [one, many] = answers(() => null) as [
    { errorCode: number },
    { groups: { errorCode: number }[] },
  ];
  assert.is(one.errorCode, ERROR.NOT_COORDINATOR);
  assert.equal(
    many.groups.map(({ errorCode }) => errorCode),
    [ERROR.NOT_COORDINATOR, ERROR.NOT_COORDINATOR],
  );
});

test.run();
