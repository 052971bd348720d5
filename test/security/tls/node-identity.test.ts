/** Which certificates identify which nodes. Nodes 1 and 2 are configured, and 3 joins later. */
import { X509Certificate } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { createCa, issueCertificate } from '#src/security/tls/certificates.js';
import { identityMismatch, nodeUri } from '#src/security/tls/node-identity.js';

const ca = await createCa({ subject: 'CN=cluster' });
const HOSTS = new Map([
  [1, ['a.nodes.test']],
  [2, ['::1']],
]);

const CASES: readonly [Partial<Parameters<typeof issueCertificate>[1]>, number[]][] = [
  [{ hosts: ['a.nodes.test'] }, [1, 3]],
  [{ hosts: ['*.nodes.test'] }, [1, 3]],
  [{ hosts: ['::1'] }, [2, 3]],
  [{ hosts: ['a.nodes.test', '::1'], uris: [nodeUri(2)] }, [2]],
  [{ uris: [nodeUri(3)] }, [3]],
  [{ uris: [nodeUri(11)] }, []],
  [{ uris: [`urn:app, URI:${nodeUri(1)}, x`] }, []],
  [{ hosts: ['app.nodes.test'] }, []],
  [{ subject: 'CN=a.nodes.test' }, []],
  [{ hosts: ['a.nodes.test'], uris: [nodeUri(1)], usages: ['client'] }, []],
];

for (const [options, expected] of CASES) {
  test(`${JSON.stringify(options)} identifies [${expected}]`, async () => {
    const { cert } = await issueCertificate(ca, { subject: 'CN=node', ...options });
    const isNode = (id: number) => identityMismatch(new X509Certificate(cert), id, HOSTS) === null;
    assert.equal([1, 2, 3].filter(isNode), expected);
  });
}

test.run();
