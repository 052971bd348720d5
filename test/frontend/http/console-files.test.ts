/** How the console's files are served, and which pages may use the API. */
import { gzipSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readConsoleFiles } from '#src/config/console-files.js';
import { EitherCluster } from '../../support/either-cluster.js';

const FOREIGN = 'http://localhost:3000';
let cluster: EitherCluster;
let own: string;
let other: string;

test.before(async () => {
  cluster = await EitherCluster.start({ nodes: 2 });
  [own, other] = cluster.urls as [string, string];
});
test.after(() => cluster.close());

test('the console is under 150 KB gzipped', () => {
  const sizes = [...readConsoleFiles().values()].map((bytes) => gzipSync(bytes).length);
  assert.ok(sizes.length >= 3);
  assert.ok(sizes.reduce((sum, size) => sum + size) < 150_000, `${sizes}`);
});

test("the page's policy allows only its own files and the cluster's nodes", async () => {
  const response = await fetch(`${own}/console/`);
  assert.is(response.url, `${own}/console`);
  const policy = (response.headers.get('content-security-policy') ?? '').split('; ');
  for (const rule of ["default-src 'none'", "script-src 'self'", "frame-ancestors 'none'"]) {
    assert.ok(policy.includes(rule), rule);
  }
  assert.ok(policy.includes(`connect-src 'self' ${own} ${other}`));
  const links = [...(await response.text()).matchAll(/(?:src|href)="([^"]*)"/g)];
  assert.is(links.length, 3);
  for (const [, link = ''] of links) {
    assert.match(link, /^console\//, 'relative, for a proxy with a path prefix');
    const file = await fetch(`${own}/${link}`);
    assert.is(file.headers.get('content-encoding'), 'gzip');
    assert.ok((await file.text()).length > 100);
    const headers = { 'if-none-match': file.headers.get('etag') as string };
    assert.is((await fetch(`${own}/${link}`, { headers })).status, 304);
  }
  const headers = { 'accept-encoding': 'gzip;q=0, identity' };
  assert.not((await fetch(`${own}/console`, { headers })).headers.has('content-encoding'));
  assert.is((await fetch(`${own}/console/..%2Fmain.js`)).status, 404);
});

test('only the pages of other nodes get CORS headers, also on errors', async () => {
  const allowed = async (origin: string, method: string) => {
    const { status, headers } = await fetch(`${own}/topics/none`, { method, headers: { origin } });
    return [status, headers.get('access-control-allow-origin')];
  };
  assert.equal(await allowed(other, 'OPTIONS'), [204, other]);
  assert.equal(await allowed(other, 'GET'), [404, other]);
  assert.equal(await allowed(FOREIGN, 'OPTIONS'), [405, null]);
  assert.equal(await allowed(FOREIGN, 'GET'), [404, null]);
});

test('without authentication, a foreign page can write only to the released routes', async () => {
  const create = async (path: string, name: string, headers: Record<string, string>) => {
    const body = JSON.stringify({ name });
    return (await fetch(`${own}${path}`, { method: 'POST', headers, body })).status;
  };
  assert.is(await create('/queues', 'a', { origin: FOREIGN }), 403);
  assert.is(await create('/queues', 'a', { origin: own }), 201);
  assert.is(await create('/queues', 'b', { origin: other, 'sec-fetch-site': 'same-site' }), 201);
  const proxied = { origin: FOREIGN, 'x-forwarded-host': 'localhost:3000' };
  assert.is(await create('/queues', 'c', proxied), 201);
  assert.is(await create('/topics', 'd', { origin: FOREIGN }), 201);
});

test.run();
