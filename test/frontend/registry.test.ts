/** A new protocol needs one folder (`line/`) and one registration. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type RunningBroker, startBroker } from '#src/broker/broker.js';
import { openNodeDirectory } from '#src/broker/node/node-directory.js';
import { thisMachine } from '#src/broker/runtime/machine.js';
import { loadClusterConfig, type NodeConfig } from '#src/config/config.js';
import type { Listener } from '#src/config/listeners.js';
import type { FrontEnd } from '#src/frontend/front-end.js';
import { FRONT_ENDS } from '#src/frontend/registry.js';
import { localShards } from '#src/testing/local-shards.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { freeBasePort } from '../support/ports.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';

const host = '127.0.0.1';
const CONNECTIONS_MAX = 16;
let loads = 0;

const LINE: FrontEnd = {
  protocol: 'line',
  loadShard: async () => {
    loads++;
    return (await import('./line/line-protocol.js')).LineProtocol;
  },
};

const MISSING: FrontEnd = {
  protocol: 'missing',
  loadShard: () => Promise.reject(new Error('the file was deleted')),
};

let broker: RunningBroker;
let basePort: number;
let httpUrl: string;
let client: Socket;

function listenerOf({ protocol }: FrontEnd, port: number): Listener {
  const address = { host, port };
  const security = { tls: false, clientAuth: 'none', sasl: [] } as const;
  return { name: protocol, protocol, address, advertised: address, ...security };
}

async function request(line: string, socket = client): Promise<string> {
  socket.write(`${line}\n`);
  let response = '';
  while (!response.endsWith('\n')) response += (await once(socket, 'data'))[0];
  return response.trimEnd();
}

async function get(path: string): Promise<string> {
  return (await fetch(httpUrl + path)).text();
}

test.before(async () => {
  basePort = await freeBasePort();
  const cwd = tempDir();
  const sets = ['num.shards=1', 'log.level=error', `max.connections=${CONNECTIONS_MAX}`];
  const cluster = loadClusterConfig({ cwd, env: {}, dataDir: cwd, nodeCount: 1, basePort, sets });
  const node = cluster.nodes[0] as NodeConfig;
  const added = [listenerOf(LINE, basePort + 1), listenerOf(MISSING, basePort + 2)];
  const config = {
    nodeId: 1,
    node: { ...node, listeners: [...node.listeners, ...added] },
    nodeDir: `${cwd}/node-1`,
    cluster,
  };
  httpUrl = `http://${host}:${config.node.httpPort}`;
  const machine = { ...thisMachine, frontEnds: [...FRONT_ENDS, LINE, MISSING] };
  const startShards = localShards(machine);
  broker = await startBroker(config, { machine, openDirectory: openNodeDirectory, startShards });
  await waitFor('the broker to be ready', () => broker.isReady);
});

test.after(() => broker.close());

test('a front end loads on its first connection, which has a session', async () => {
  assert.is(loads, 0);
  const address = { host, port: basePort + 1 };
  client = connect(address);
  const { connection, ...session } = JSON.parse(await request('SESSION'));
  assert.equal(session, {
    listener: listenerOf(LINE, address.port),
    peer: { host, port: client.localPort },
    principal: 'User:ANONYMOUS',
  });
  assert.is(loads, 1);
  const { items } = JSON.parse(await get('/connections?protocol=line'));
  assert.equal(
    items.map(({ id }: { id: string }) => id),
    [connection.id],
  );
});

test('it publishes and reads the same log as HTTP', async () => {
  assert.is(await request('CREATE orders'), 'DONE');
  assert.is(await request('PUBLISH orders first'), '0');
  await (
    await fetch(`${httpUrl}/topics/orders/records`, { method: 'POST', body: 'second' })
  ).text();
  assert.equal(
    [await request('READ orders 0'), await request('READ orders 1')],
    ['first', 'second'],
  );
  assert.match(await get('/topics/orders/partitions/0/records'), '"first"');
});

test('the broker limits and counts its connections', async () => {
  for (let open = 1; open < CONNECTIONS_MAX; open++) {
    await request('SESSION', connect(basePort + 1, host));
  }
  await once(connect(basePort + 1, host), 'close');
  assert.match(
    await get('/metrics'),
    `lograft_connections{door="line",thread="shard-0"} ${CONNECTIONS_MAX}`,
  );
  assert.is(loads, 1);
});

test('a front end that cannot load closes its connections and affects no other', async () => {
  await once(connect(basePort + 2, host), 'close');
  assert.is(await request('PUBLISH orders third'), '2');
});

test.run();
