/** Logins, ACLs and TLS on NSQ's HTTP ports. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { startCluster } from '#src/testing/start-cluster.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { acl } from '../../../support/acl.js';
import { writeCertificates } from '../../../support/certificates.js';
import { setAcl, withConnection } from '../../../support/security-admin.js';
import { tempDir } from '../../../support/temp-dir.js';
import { replay, type Step } from './transcript.js';

const directory = tempDir();
const passwordFile = join(directory, 'password');
writeFileSync(passwordFile, 'secret', { mode: 0o600 });
const pki = await writeCertificates(directory, [1]);
const cluster = await startCluster({
  nodes: 1,
  listeners: [
    { name: 'kafka' },
    { name: 'nsqHttp', sasl: ['PLAIN'] },
    { name: 'nsqLookup', sasl: ['PLAIN'] },
    { name: 'admin', protocol: 'nsqHttp', tls: true, clientAuth: 'required' },
  ],
  tls: { ...pki.tls, clientCa: pki.caFile },
  authorization: { enabled: true, superUsers: ['User:ANONYMOUS', 'User:CN=admin'] },
  initialUsers: [{ name: 'alice', passwordFile }],
});
const nsqds = cluster.brokersOf('nsqHttp');
const lookups = cluster.brokersOf('nsqLookup');
const alice = { authorization: `Basic ${btoa('alice:secret')}` };
const ADMIN_PATHS = ['create', 'delete', 'empty', 'pause', 'unpause'].flatMap((verb) => [
  `topic/${verb}`,
  `channel/${verb}`,
]);
const WRITE_PATHS = ['pub', 'mpub', ...ADMIN_PATHS];
test.after(() => cluster.close());

function writes(paths: readonly string[], topic: string, response: string): Step[] {
  return paths.map((path) => [`POST /${path}?topic=${topic}&channel=c`, response, 'a']);
}

test('a client certificate logs in over TLS', async () => {
  const { cert, key } = await pki.issue('admin');
  for (const path of ['pub', 'channel/create']) {
    const url = `https://${cluster.brokersOf('admin')[0]}/${path}?topic=t&channel=c`;
    const sent = request(url, { method: 'POST', ca: pki.ca.cert, cert, key, agent: false }).end(
      'a',
    );
    const [response] = await once(sent, 'response');
    assert.is(response.statusCode, 200, await text(response));
  }
});

test('only /ping needs no login', async () => {
  const refused = '401 UNAUTHENTICATED';
  await replay(nsqds, [
    ['GET /ping', '200 OK'],
    ['GET /stats', refused],
    ['GET /info', refused],
    ...writes(WRITE_PATHS, 't', refused),
  ]);
  await replay(lookups, [['GET /nodes', refused]], { authorization: 'Bearer alice:wrong' });
});

test('a user without ACLs cannot tell whether a topic exists', async () => {
  for (const topic of ['t', 'none']) {
    await replay(nsqds, writes(WRITE_PATHS, topic, '403 TOPIC_AUTHORIZATION_FAILED'), alice);
    await replay(nsqds, [[`GET /stats?format=json&topic=${topic}`, '200']], alice);
    await replay(lookups, [[`GET /lookup?topic=${topic}`, '404 TOPIC_NOT_FOUND']], alice);
  }
  await replay(lookups, [['GET /topics', '200 {"topics":[]}']], alice);
});

test('WRITE allows publishing and lookups, but no administration', async () => {
  await withConnection(cluster.brokers[0] as string, (admin) =>
    setAcl(admin, acl('WRITE TOPIC', 't'), true),
  );
  await replay(
    nsqds,
    [...writes(['pub', 'mpub'], 't', '200 OK'), ['GET /stats?format=json', '200 0 of 3']],
    alice,
  );
  await replay(lookups, [['GET /topics', '200 {"topics":["t"]}']], {
    authorization: 'Bearer alice:secret',
  });
  for (const path of ADMIN_PATHS) {
    const url = `http://${nsqds[0]}/${path}?topic=t&channel=c`;
    assert.is((await fetch(url, { method: 'POST', headers: alice })).status, 403, path);
  }
});

test.run();
