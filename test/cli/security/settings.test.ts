/** The security options, the client config file and their precedence. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { program } from '#src/cli/command-tree.js';
import { readClientConfig } from '#src/cli/security/client-config.js';
import { type CredentialSources, resolveSecurity } from '#src/cli/security/credentials.js';
import { hasSecurityOptions } from '#src/cli/security/security-options.js';
import { fullName, leaves } from '../../docs/cli.js';
import { tempDir } from '../../support/temp-dir.js';

const directory = tempDir('client-config');

function file(content: string | Buffer): string {
  writeFileSync(join(directory, 'file'), content, { mode: 0o600 });
  return join(directory, 'file');
}

const read = (content: string | Buffer) => readClientConfig(file(content), assert.unreachable);

async function saslOf(sources: Partial<CredentialSources>) {
  const none = { options: {}, env: {}, config: {}, warn: assert.unreachable };
  return (await resolveSecurity({ ...none, ...sources })).sasl;
}

test('every command has the security options, unless it needs no connection', () => {
  const offline =
    /^lograft (up|down|broker|node add|log (dump|verify)|demo|version|init|cert issue)$/;
  for (const command of leaves(program)) {
    assert.is(hasSecurityOptions(command), !offline.test(fullName(command)), fullName(command));
    for (const { flags } of command.options)
      assert.not.match(flags, /(password|token|secret) [<[]/);
  }
});

test("Java's and librdkafka's properties give the same settings", () => {
  const java = String.raw`! comment \
security.protocol : SASL_SSL
ssl.truststore.type PEM
ssl.truststore.location = certs/ca.crt
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
    username='zo\u00eb' \
    password="a\\\\n \\"b;=#";`;
  const kcat = String.raw`security.protocol=sasl_ssl
ssl.ca.location=certs/ca.crt
sasl.mechanisms=plain
sasl.username=${'zoë'}
sasl.password=a\n "b;=#`;
  const windows = Buffer.from(`\ufeff${java.replaceAll('\n', ' \r\n')}`, 'utf16le');
  for (const content of [java, kcat, windows]) {
    assert.equal(read(content), {
      protocol: 'SASL_SSL',
      caFile: join(directory, 'certs/ca.crt'),
      mechanism: 'PLAIN',
      username: 'zoë',
      password: 'a\\n "b;=#',
    });
  }
});

test('an invalid file is refused without quoting a secret', () => {
  for (const [content, cause] of [
    ['hunter2', /line 1: expected a property/],
    ['my.hunter2', /line 1: the property has no value/],
    ['\nssl.truststore.type=JKS', /line 2: ssl.truststore.type must be PEM/],
    ['security.protocol="SSL"', /remove the quotes/],
    ['sasl.pasword=hunter2', /sasl.pasword is not supported/],
    ['sasl.password=hunter2', /need security.protocol/],
    ['security.protocol=SASL_PLAINTEXT\nssl.ca.location=ca', /need security.protocol/],
    ['ssl.endpoint.identification.algorithm=', /always checked/],
    ['sasl.jaas.config=a.ScramLoginModule required username=a password="hunter2;', /must end/],
  ] as const) {
    assert.throws(
      () => read(content),
      ({ message }: Error) => cause.test(message) && !message.includes('hunter2'),
      content,
    );
  }
});

test('a password comes from the option, else the environment, else the config', async () => {
  const config = { username: 'ada', password: 'stored' };
  const env = { LOGRAFT_CLIENT_SASL_PASSWORD: 'variable' };
  const options = { saslPasswordFile: file('option\r\n') };
  const login = (password: string) => ({ mechanism: 'SCRAM-SHA-512', username: 'ada', password });
  assert.equal(await saslOf({ config }), login('stored'));
  assert.equal(await saslOf({ config, env }), login('variable'));
  assert.equal(await saslOf({ config, env, options }), login('option'));
  assert.match(String(await saslOf({ env }).catch(String)), 'needs a user name');
});

test('a token file is read again for each login', async () => {
  const sasl = await saslOf({ options: { saslTokenFile: file('first\n') } });
  assert.ok(sasl?.mechanism === 'OAUTHBEARER');
  file('');
  assert.is(sasl.token(), 'first');
  file('second');
  assert.is(sasl.token(), 'second');
});

test.run();
