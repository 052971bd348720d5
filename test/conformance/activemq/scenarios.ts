/** The Java scenarios as tests, on three lograft nodes, on ActiveMQ, or on both. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { writeCertificates } from '../../support/certificates.js';
import { TestCluster } from '../../support/cluster.js';
import { tempDir } from '../../support/temp-dir.js';
import { javaTest, missingTools, type Observations, observe, selectedBy } from '../jvm.js';
import { HERE, jmsArguments, startActivemq, urlsOf } from './clients.js';
import { EXPECTED, LOGRAFT_ONLY, ON_ACTIVEMQ } from './expected.js';

const scenarios = selectedBy('ACTIVEMQ_SCENARIOS', Object.keys(EXPECTED));
const runsOn = (broker: string, scenario: string) =>
  broker === 'lograft' || scenario !== LOGRAFT_ONLY;
const properties: string[] = [];

async function startLograft(): Promise<string[]> {
  const pki = await writeCertificates(tempDir());
  const secured = { protocol: 'openwire', tls: true };
  const cluster = await TestCluster.start({
    config: {
      listeners: [
        ...['kafka', 'http', 'openwire'].map((name) => ({ name })),
        { name: 'password', ...secured, sasl: ['PLAIN'] },
        { name: 'certificate', ...secured, clientAuth: 'required' },
      ],
      tls: { ...pki.tls, clientCa: pki.caFile, principal: 'cn' },
      authorization: { enabled: true, superUsers: ['User:ANONYMOUS'] },
    },
  });
  test.after(() => cluster.down());
  if (!scenarios.includes(LOGRAFT_ONLY)) return urlsOf(cluster);
  const create = ['user', 'create', 'app', '--password-file', '-'];
  await cluster.mustRun(create, { input: 'a long password' });
  for (const user of ['app', 'device']) {
    const grant = `--user ${user} --prefixed --topic secured. --operation all`;
    await cluster.mustRun(['acl', 'add', ...grant.split(' ')]);
  }
  const { certFile, keyFile } = await pki.issue('device');
  const [password] = urlsOf(cluster, 'password', 'ssl');
  const [certificate] = urlsOf(cluster, 'certificate', 'ssl');
  const values = { password, certificate, ca: pki.caFile, cert: certFile, key: keyFile };
  properties.push(...Object.entries(values).map((pair) => `-Dsecured.${pair.join('=')}`));
  return urlsOf(cluster);
}

async function start(broker: string): Promise<string[]> {
  if (broker === 'lograft') return startLograft();
  const { url, stop } = await startActivemq();
  test.after(stop);
  return [url];
}

async function runScenarios(version: string, targets: readonly string[]): Promise<Observations> {
  const sources = readdirSync(join(HERE, 'java')).map((name) => join('java', name));
  const jvm = await jmsArguments(version, sources);
  return observe([...jvm, ...properties, `-Drun=v${version[0]}`, 'Main', ...targets]);
}

/** Starts the brokers, and adds a test for each client version and scenario. */
export async function testScenarios(brokers: readonly string[], versions: readonly string[]) {
  const targets: string[] = [];
  for (const broker of missingTools === null ? brokers : []) {
    const own = scenarios.filter((scenario) => runsOn(broker, scenario));
    if (own.length > 0) targets.push(`${broker} ${await start(broker)} ${own}`);
  }

  for (const version of versions) {
    let run: Promise<Observations> | undefined;
    for (const scenario of scenarios) {
      javaTest(`client ${version}: ${scenario}`, async () => {
        run ??= runScenarios(version, targets);
        const observed = await run;
        const onEach = (result: (broker: string) => unknown) =>
          brokers.filter((broker) => runsOn(broker, scenario)).map((each) => [each, result(each)]);
        assert.equal(
          onEach((broker) => observed(broker, scenario)),
          onEach(
            (broker) => (broker === 'activemq' && ON_ACTIVEMQ[scenario]) || EXPECTED[scenario],
          ),
        );
      });
    }
  }
}
