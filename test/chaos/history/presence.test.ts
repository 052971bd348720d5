/** Planted violations of Q3. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CLOSE_MS_MAX, Presence } from './presence.js';

/** Connection 0 was online at 10 and has closed, 1 got no CONNACK, and 2 is online from 30. */
function idsOf(status: string, ...readTimes: number[]): string {
  const ids: string[] = [];
  const presence = new Presence('device', (id) => ids.push(id));
  presence.accepted(0);
  presence.online(0, 10);
  presence.closed(0);
  presence.accepted(2);
  presence.online(2, 30);
  for (const startMs of readTimes) presence.read(status, startMs);
  return ids.join();
}

test('Q3: nothing older replaces a confirmed "online"', () => {
  assert.is(idsOf('online 2', 40), '');
  assert.is(idsOf('offline 0', 20), '');
  assert.is(idsOf('offline 1', 40), '');
  assert.is(idsOf('offline 0', 40, 50), 'Q3');
  assert.is(idsOf('online 0', 40), 'Q3');
});

test('Q3: a connection does not outlive its will', () => {
  assert.is(idsOf('offline 2', 40, 40 + CLOSE_MS_MAX), '');
  assert.is(idsOf('offline 2', 40, 41 + CLOSE_MS_MAX), 'Q3');
});

test.run();
