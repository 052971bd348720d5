/** stomp.py with each version, and stompjs in a browser, on three nodes. time limit: 600 s */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { browserTest, closeBrowser, openPage } from '../../console/browser.js';
import { TestCluster } from '../../support/cluster.js';
import { pythonPackage } from '../../support/python-package.js';
import { missingCommand, testWith } from '../../support/requires.js';
import { REPOSITORY } from '../../tidy/source-tree.js';
import { runApp } from '../amqp/clients.js';

const cluster = await TestCluster.start();
const ports = [1, 2].map((nodeId) => String(cluster.address('stomp', nodeId).port));
test.after(closeBrowser);
test.after(() => cluster.down());

const pythonTest = testWith(missingCommand('pip3', 'it fetches the client'), 'tool');

pythonTest('stomp.py: 1.0, 1.1 and 1.2', async () => {
  const PYTHONPATH = await pythonPackage('stomp.py==9.0.0');
  const script = join(REPOSITORY, 'test/conformance/stomp/stomp_py.py');
  const common = {
    text: ['grüße 🌍', 'a:b'],
    bytes: '00ff0a0a00',
    left: ['00ff0a0a00', 'true', 'commit'],
    durable: '2',
  };
  assert.equal(await runApp('python3', [script, ...ports], { PYTHONPATH }), {
    '1.0': common,
    '1.1': { ...common, dead: true },
    '1.2': { ...common, dead: true },
  });
});

/** Runs in the page. */
const EXCHANGE = `new Promise((resolve, reject) => {
  const client = new StompJs.Client({ brokerURL: 'ws://127.0.0.1:${ports[0]}/ws' });
  const destination = '/topic/browser';
  const seen = [];
  client.onStompError = ({ body }) => reject(new Error(body));
  client.onWebSocketClose = ({ wasClean }) => resolve({ seen, wasClean });
  client.onConnect = () => {
    seen.push(client.webSocket.protocol);
    client.subscribe(destination, (message) => {
      const { note } = message.headers;
      seen.push(note ? message.body + note : [...message.binaryBody]);
      message.ack();
      if (seen.length === 3) client.deactivate();
    }, { ack: 'client' });
    client.publish({ destination, body: 'grüße 🌍', headers: { note: ':\\n' } });
    client.publish({ destination, binaryBody: Uint8Array.of(0, 255, 10) });
  };
  client.activate();
})`;

browserTest('stompjs: a page from localhost connects, and a foreign one does not', async () => {
  const server = createServer((_request, response) => response.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const page = await openPage();
  const exchangeFrom = async (url: string) => {
    await page.goto(url);
    const path = join(REPOSITORY, 'node_modules/@stomp/stompjs/bundles/stomp.umd.js');
    await page.addScriptTag({ path });
    return page.evaluate(EXCHANGE);
  };
  try {
    assert.equal(await exchangeFrom(`http://localhost:${(server.address() as AddressInfo).port}`), {
      seen: ['v12.stomp', 'grüße 🌍:\n', [0, 255, 10]],
      wasClean: true,
    });
    // Its origin is opaque.
    assert.equal(await exchangeFrom('data:text/html,'), { seen: [], wasClean: false });
  } finally {
    server.close().closeAllConnections();
  }
});

test.run();
