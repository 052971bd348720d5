/** Paho for Python with each version, over TCP and WebSocket, on two nodes. time limit: 600 s */
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../../support/cluster.js';
import { pythonPackage } from '../../support/python-package.js';
import { missingCommand, testWith } from '../../support/requires.js';
import { REPOSITORY } from '../../tidy/source-tree.js';
import { runApp } from '../amqp/clients.js';

const SCRIPT = join(REPOSITORY, 'test/conformance/mqtt/paho_client.py');
const COMMON = {
  qos: [0, 1, 2].map((qos) => [qos, 'grüße 🌍']),
  retained: ['on', true],
  will: 'gone',
  resumed: ['1', '2'],
  queue: [1, 'job'],
  shared: 'part',
};
const USER_PROPERTIES = ['b=1', 'a=', 'b=2'].map((pair) => pair.split('='));
const BY_LEVEL = {
  // MQTT 3.1 has no Session Present flag.
  3: { ...COMMON, present: false },
  4: { ...COMMON, present: true },
  5: { ...COMMON, present: true, properties: [USER_PROPERTIES, 'reply', '00ff'] },
};

const pythonTest = testWith(missingCommand('pip3', 'it fetches the client'), 'tool');

pythonTest('Paho: QoS, retained messages, wills, sessions, queues and properties', async () => {
  const PYTHONPATH = await pythonPackage('paho-mqtt==2.2.0');
  const cluster = await TestCluster.start();
  try {
    const ports = [1, 2].map((nodeId) => String(cluster.address('mqtt', nodeId).port));
    const expected = Object.entries(BY_LEVEL).flatMap(([level, seen]) => [
      [`${level} tcp`, seen],
      [`${level} websockets`, seen],
    ]);
    const seen = await runApp('python3', [SCRIPT, ...ports], { PYTHONPATH });
    assert.equal(seen, Object.fromEntries(expected));
  } finally {
    await cluster.down();
  }
});

test.run();
