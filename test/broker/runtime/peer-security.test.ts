/** The cluster secret's file, and an in-process cluster that uses it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readPeerSecrets } from '#src/broker/runtime/peer-security.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { tempDir } from '../../support/temp-dir.js';

const secretFile = join(tempDir(), 'secret');
const [OLD, NEW] = ['o'.repeat(32), 'n'.repeat(64)];

function read(text: string): string[] {
  writeFileSync(secretFile, text, { mode: 0o600 });
  return readPeerSecrets(secretFile, assert.unreachable).map(String);
}

test('line endings and blank lines are not part of a secret', () => {
  assert.equal(read(`${OLD} \r\n\r\n${NEW}`), [OLD, NEW]);
});

test('short or too many secrets are refused without being quoted', () => {
  for (const text of [OLD.slice(1), `${OLD}\nshort`, `${OLD}\n${NEW}\n${NEW}`]) {
    const isClear = ({ message }: Error) => /at least 32/.test(message) && !/o{31}/.test(message);
    assert.throws(() => read(text), isClear);
  }
});

test('an in-process cluster forms with a secret, and refuses TLS between nodes', async () => {
  read(OLD);
  const lines: unknown[] = [];
  const peers = { security: 'secret', secretFile } as const;
  const cluster = await startCluster({ peers, onLog: ({ message }) => lines.push(message) });
  await cluster.clock.advance(2_000);
  await cluster.close();
  assert.ok(lines.includes('link up'));
  assert.not.ok(lines.includes('peer authentication failed'));
  const refusal = await startCluster({ peers: { security: 'tls' as 'none' } }).catch(String);
  assert.match(String(refusal), 'in memory');
});

test.run();
