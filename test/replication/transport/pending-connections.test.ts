/** The bounds on peer connections that have not finished their handshake. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { PENDING_MAX, PendingConnections } from '#src/replication/transport/pending-connections.js';

test('a flood displaces only its own oldest connections, and the rest time out', () => {
  const closed: number[] = [];
  const pending = new PendingConnections<number>(2, (id) => closed.push(id));
  pending.add(0, '127.0.0.2:1');
  for (let id = 1; id < PENDING_MAX + 3; id++) pending.add(id, `127.0.0.3:${id}`);
  pending.tick();
  assert.equal(closed, [1, 2, 3]);
  pending.delete(0);
  pending.tick();
  assert.is(closed.length, PENDING_MAX + 2);
  assert.not.ok(closed.includes(0));
});

test.run();
