/** The files of `lograft init` and `lograft cert issue`. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { issue } from '#src/cli/commands/cert.js';
import { type InitOptions, init } from '#src/cli/commands/init.js';
import { Output } from '#src/cli/output.js';
import { loadClusterConfig } from '#src/config/config.js';
import { tempDir } from '../support/temp-dir.js';

class Captured extends Output {
  text = '';

  override write(text: string): void {
    this.text += text;
  }
}

async function setUp(options: InitOptions) {
  const { dir = tempDir() } = options;
  const output = new Captured('json');
  await init(output, { ...options, dir });
  const read = (file: string) => readFileSync(join(dir, file), 'utf8');
  const certificate = (name: string) => new X509Certificate(read(`certs/${name}.crt`));
  const config = loadClusterConfig({ cwd: dir, env: {}, warn: assert.unreachable });
  return { dir, read, certificate, config, printed: output.text, result: JSON.parse(output.text) };
}

test('names and addresses get certificates, and a file that needs no --insecure', async () => {
  const { config, certificate, result } = await setUp({
    hosts: 'A.example., 10.0.0.2 [FD00:0::3]',
  });
  assert.is(result.bootstrap, 'a.example:9092,10.0.0.2:9092,[fd00::3]:9092');
  assert.equal(
    config.nodes.map(({ host }) => host),
    ['0.0.0.0', '0.0.0.0', '::'],
  );
  assert.ok(config.security.authorization.enabled);
  assert.ok(certificate('node-1').verify(certificate('ca').publicKey));
  assert.ok(certificate('node-1').checkHost('a.example'));
  assert.ok(certificate('node-3').checkIP('fd00::3'));
  assert.not.ok(certificate('node-3').checkIP('10.0.0.2'));
});

test('nodes on one host get distinct ports, and secrets stay private', async () => {
  const { dir, read, result, printed } = await setUp({
    hosts: 'localhost,127.0.0.1',
    basePort: 7000,
  });
  assert.is(result.bootstrap, 'localhost:7000,127.0.0.1:7001');
  for (const file of readdirSync(dir, { recursive: true, encoding: 'utf8' })) {
    if (!/(\.crt|\.yml|certs)$/.test(file))
      assert.is(statSync(join(dir, file)).mode & 0o777, 0o600, file);
  }
  const password = read('admin.password').trim();
  assert.match(read('client.properties'), password);
  assert.not.match(printed + result.nodes[0].files.map(read), password);
});

test('nothing is written for invalid input, or if any file exists', async () => {
  const dir = tempDir();
  symlinkSync(join(dir, 'target'), join(dir, 'ca.key'));
  const cases: [InitOptions, string][] = [
    [{ hosts: 'a' }, 'ca.key already exists'],
    [{ hosts: ',' }, 'expected 1 to 99 hosts'],
    [{ hosts: 'a:9092' }, 'without scheme or port'],
    [{ hosts: '10.0.0.256' }, 'expected a host name'],
    [{ hosts: '0::0' }, 'that clients can reach'],
    [{ hosts: 'localhost,b' }, 'cannot reach localhost'],
    [{ hosts: 'a', basePort: 65_500 }, 'above 65535'],
  ];
  for (const [options, message] of cases) {
    assert.match(await setUp({ ...options, dir }).then(String, String), message);
  }
  assert.equal(readdirSync(dir), ['ca.key']);
});

test('a renewal has a new key from the same CA, and keeps the names', async () => {
  const { dir, config, read, certificate } = await setUp({ hosts: 'a' });
  const renew = (options: object) =>
    issue(new Captured('json'), '1', { config: config.configFile, days: 30, ...options });
  await renew({ hosts: 'alias,fd00::9' });
  const before = certificate('node-1');
  await renew({});
  const after = certificate('node-1');
  assert.ok(after.checkHost('alias'));
  assert.is(after.subjectAltName, before.subjectAltName);
  assert.not.ok(after.publicKey.equals(before.publicKey));
  assert.ok(after.verify(certificate('ca').publicKey));
  assert.ok(after.checkPrivateKey(createPrivateKey(read('certs/node-1.key'))));
  const wrongKey = renew({ caKey: join(dir, 'certs/node-1.key') });
  assert.match(await wrongKey.then(String, String), 'is not the key of a CA');
});

test.run();
