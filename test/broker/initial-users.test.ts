/** `initialUsers` are stored before a node is ready, and only once. */
import { writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { InitialUsers } from '#src/broker/metadata/initial-users.js';
import { formatVerifier } from '#src/security/sasl/scram-verifier.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { credentialOf, MECHANISM } from '../control/security-fixtures.js';
import { listUsers, setUser, withConnection } from '../support/security-admin.js';
import { tempDir } from '../support/temp-dir.js';

function fileOf(text: string): string {
  const path = `${tempDir()}/secret`;
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

test('all nodes start with the users, and a deleted one does not return', async () => {
  const initialUsers = [
    { name: 'admin', passwordFile: fileOf('hunter2\n') },
    { name: 'app', credentials: fileOf(formatVerifier(MECHANISM, credentialOf(1))) },
  ];
  const cluster = await startCluster({ initialUsers });
  const expectUsers = async (names: string[]) => {
    for (const address of cluster.brokers)
      assert.equal(await withConnection(address, listUsers), names);
  };
  try {
    await expectUsers(['admin', 'app']);
    await withConnection(cluster.brokers[0] as string, (one) => setUser(one, 'admin', false));
    for (const id of cluster.nodeIds) cluster.kill(id);
    for (const id of cluster.nodeIds) await cluster.start(id);
    await cluster.clock.advance(10_000);
    await expectUsers(['app']);
  } finally {
    await cluster.close();
  }
});

test('a malformed credentials file is refused without quoting it', async () => {
  const config = { name: 'admin', passwordFile: null, credentials: fileOf('hunter2') };
  const message = await InitialUsers.load([config]).then(() => '', String);
  assert.match(message, /line 1 of .* is not a SCRAM verifier/);
  assert.not.match(message, 'hunter2');
});

test.run();
