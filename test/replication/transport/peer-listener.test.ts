/** How the peer listener reports refused connections. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Sockets } from '#src/native/sockets.js';
import { PeerListener } from '#src/replication/transport/peer-listener.js';
import { encodeGreeting, type Greeting } from '#src/replication/transport/peer-frame.js';
import { GREETING } from '../raft-values.js';
import { UNSECURED } from './test-node.js';

test('a refusal is reported once, and again when its reason changes', () => {
  const told: string[] = [];
  const door = new PeerListener({
    sockets: {
      setFrameBytesMax: () => undefined,
      remoteAddress: () => '',
      write: () => undefined,
      close: () => undefined,
    } as unknown as Sockets,
    self: () => ({ ...GREETING, nodeId: GREETING.toNode }),
    security: UNSECURED,
    helloTicksMax: 10,
    route: () => told.push('welcome'),
    onRefused: ({ nodeId }, reason) => told.push(`${nodeId} ${reason}`),
  });
  const knock = (greeting: Greeting): void => {
    const frame = encodeGreeting(greeting).subarray(4);
    door.onOpened(1);
    door.onFrame(1, frame, 0, frame.length);
  };
  const foreign = { ...GREETING, clusterId: 'other' };
  for (let i = 0; i < 3; i++) knock(foreign);
  knock({ ...foreign, nodeId: 77 });
  knock(GREETING);
  knock(foreign);
  const { nodeId } = GREETING;
  const refusal = `${nodeId} other-cluster`;
  assert.equal(told, [refusal, '77 other-cluster', 'welcome', refusal]);
});

test.run();
