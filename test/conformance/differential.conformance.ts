/**
 * Sends the same seeded requests to one Apache Kafka node and one lograft node and compares the
 * responses. Fails on a difference that docs/compatibility.md does not list, and on a listed one
 * that no longer occurs. time limit: 600 s
 *
 *     DIFFERENTIAL_SEED=7              other random logs (default 1)
 *     DIFFERENTIAL_KAFKA=host:port     reuse a running, disposable node that has KAFKA_SETTINGS
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { missingKafkaJars } from '../support/clients.js';
import { TestCluster } from '../support/cluster.js';
import { parseAddress } from '../support/kafka-client.js';
import { type Address, KafkaConnection } from '../support/kafka-connection.js';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { ADMIN_SCENARIOS } from './differential/admin-scenarios.js';
import { COMPACTION_SCENARIOS } from './differential/compaction-scenarios.js';
import { CONFIG_SCENARIOS } from './differential/config-scenarios.js';
import { DYNAMIC_CONFIG_SCENARIOS } from './differential/dynamic-config-scenarios.js';
import { GROUP_SCENARIOS } from './differential/group-scenarios.js';
import { compare, listedDifferences } from './differential/listed-differences.js';
import { type Observations, Probe, type Scenario } from './differential/probe.js';
import { PRODUCE_SCENARIOS } from './differential/produce-scenarios.js';
import { READ_SCENARIOS } from './differential/read-scenarios.js';
import { TRANSACTION_SCENARIOS } from './differential/transaction-scenarios.js';
import { type Kafka, launchKafka } from './kafka-node.js';

const SEED = Number(process.env['DIFFERENTIAL_SEED'] ?? 1);
const SETTINGS = {
  'auto.create.topics.enable': 'false',
  'log.retention.check.interval.ms': '500',
  'message.max.bytes': '1048588',
  'offsets.topic.replication.factor': '1',
  'offsets.topic.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.num.partitions': '1',
  'log.cleaner.backoff.ms': '500',
};
const KAFKA_SETTINGS = {
  ...SETTINGS,
  'transaction.state.log.min.isr': '1',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '500',
};
const SCENARIOS = {
  ...PRODUCE_SCENARIOS,
  ...READ_SCENARIOS,
  ...CONFIG_SCENARIOS,
  ...DYNAMIC_CONFIG_SCENARIOS,
  ...ADMIN_SCENARIOS,
  ...GROUP_SCENARIOS,
  ...TRANSACTION_SCENARIOS,
  ...COMPACTION_SCENARIOS,
};

const listed = listedDifferences();
const missing = missingKafkaJars();
let kafka: Kafka | undefined;
let cluster: TestCluster | undefined;
let addresses: { readonly kafka: Address; readonly lograft: Address };

async function startKafka(): Promise<Address> {
  const running = process.env['DIFFERENTIAL_KAFKA'];
  if (running !== undefined) return parseAddress(running);
  kafka = await launchKafka(tempDir('kafka'), { nodeIds: [1], settings: KAFKA_SETTINGS });
  await kafka.ready;
  return kafka.bootstrap[0];
}

async function run(scenario: Scenario, address: Address, nowMs: number): Promise<Observations> {
  const connection = await KafkaConnection.open(address, 'differential');
  try {
    const probe = new Probe(connection, SEED, nowMs);
    await scenario(probe);
    await probe.deleteTopics();
    return probe.observations;
  } finally {
    connection.close();
  }
}

test.before(async () => {
  if (missing !== null) return;
  const settings = Object.entries(SETTINGS).map((entry) => entry.join('='));
  cluster = await TestCluster.start({ nodes: 1, settings });
  addresses = { kafka: await startKafka(), lograft: parseAddress(cluster.bootstrap[0] as string) };
});

test.after(async () => {
  await Promise.all([kafka?.stop(), cluster?.down()]);
});

for (const [name, scenario] of Object.entries(SCENARIOS)) {
  testWith(missing)(`${name} (seed ${SEED})`, async () => {
    const nowMs = Date.now();
    const [theirs, ours] = await Promise.all([
      run(scenario, addresses.kafka, nowMs),
      run(scenario, addresses.lograft, nowMs),
    ]);
    console.log(`${name}: ${theirs.size} cases`);
    assert.ok(theirs.size > 0);
    const rows = listed.filter((row) => row.scenario === name);
    const problems = compare(theirs, ours, rows);
    assert.ok(problems.length === 0, `\n${problems.join('\n')}\n`);
  });
}

test('every listed difference names a scenario', () => {
  assert.equal(
    listed.filter(({ scenario }) => !(scenario in SCENARIOS)),
    [],
  );
});

test.run();
