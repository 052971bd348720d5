/** Which resumed downloads of a compacted log get a byte range. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Problem } from '#src/frontend/http/handlers/problem.js';
import { earlierEndOf, etagOf, selectBytes } from '#src/frontend/http/stream-resume.js';
import type { Extent } from '#src/partition/access.js';

const group = { topicId: 'id', partition: 0 };
const REQUEST = {
  group,
  offset: 10,
  end: null,
  isFollowing: false,
  range: 'bytes=5-',
  isNameReused: false,
};

/** Always the same offsets and length, so that only the prefix tells two extents apart. */
function extentWith(fingerprint: string, endOffset: number): Extent {
  const log = { error: null, highWatermark: 20, logStartOffset: 0, leaderEpoch: 1 };
  return { ...log, firstOffset: 10, nextOffset: 20, bytes: 99, prefix: { fingerprint, endOffset } };
}

function statusOf(first: Extent | null, now: Extent): number {
  const selection = selectBytes({ ...REQUEST, ifRange: first && etagOf(group, first) }, now, now);
  if (selection instanceof Problem) return selection.status;
  return selection.range === null ? 200 : 206;
}

test('a range is served only from the same prefix, or from beyond any prefix', () => {
  assert.is(statusOf(extentWith('a', 15), extentWith('a', 15)), 206);
  assert.is(statusOf(extentWith('a', 15), extentWith('b', 15)), 200);
  assert.is(statusOf(extentWith('a', 15), extentWith('', 0)), 200);
  assert.is(statusOf(extentWith('a', 5), extentWith('b', 10)), 206);
  assert.is(statusOf(extentWith('a', 5), extentWith('b', 11)), 200);
});

test('If-Range is required even from a replica that has not cleaned yet', () => {
  assert.is(statusOf(null, extentWith('', 0)), 428);
});

test('a tag with a fingerprint selects its end after the log has grown', () => {
  const first = extentWith('a', 15);
  const request = { ...REQUEST, ifRange: etagOf(group, first) };
  assert.is(earlierEndOf(request, { ...first, nextOffset: 30 }), 20);
});

test.run();
