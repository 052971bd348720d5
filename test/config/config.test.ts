/** cluster.yml and its overrides: accepted forms, validation and error messages. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { LograftError } from '#src/base/errors.js';
import { type LoadOptions, loadClusterConfig } from '#src/config/config.js';
import { environmentName } from '#src/config/config-overrides.js';
import { EMPTY_IMAGE } from '#src/control/image/image.js';
import { configReader } from '#src/broker/config-reader.js';
import { packagedConfigFile } from '#src/config/defaults.js';
import {
  brokerConfig,
  readResolvedConfig,
  resolvedConfigFile,
  writeResolvedConfig,
} from '#src/config/node-config.js';
import { SETTING_SHAPES, SETTINGS } from '#src/config/settings.js';
import { canonicalTopicConfigs } from '#src/config/setting-values.js';
import { settingsFor } from '#src/testing/cluster-settings.js';
import { Ajv } from 'ajv';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const directory = mkdtempSync(join(tmpdir(), 'lograft-config-'));
const file = join(directory, 'cluster.yml');
test.after(() => rmSync(directory, { recursive: true, force: true }));

function load(text: string | Buffer, options: Partial<LoadOptions> = {}) {
  writeFileSync(file, text);
  return loadClusterConfig({ cwd: directory, env: {}, ...options });
}

/** The message without the file's path; undefined when nothing was refused. */
function refusal(text: string, options: Partial<LoadOptions> = {}): string | undefined {
  try {
    load(text, options);
    return undefined;
  } catch (error) {
    if (!(error instanceof LograftError)) throw error;
    assert.is(error.code, 'CONFIG_INVALID');
    return error.message.replaceAll(file, 'cluster.yml');
  }
}

test('an empty file is three nodes on loopback with every default', () => {
  const config = load('');
  assert.equal(config.voters, [1, 2, 3]);
  assert.equal(
    config.nodes.map((n) => [n.host, n.kafkaPort, n.peerPort, n.httpPort]),
    [
      ['127.0.0.1', 9092, 9193, 9293],
      ['127.0.0.1', 9093, 9194, 9294],
      ['127.0.0.1', 9094, 9195, 9295],
    ],
  );
  assert.is(config.dataDir, join(directory, 'data'));
  assert.is(config.settings.durability, 'synced');
  assert.is(config.setNames.size, 0);
  assert.is(brokerConfig(config, 2).nodeDir, join(directory, 'data', 'node-2'));
  assert.throws(() => brokerConfig(config, 4), /no node 4; its nodes are 1, 2, 3/);
});

test('the packaged cluster.yml is valid and means the defaults it documents', () => {
  const config = loadClusterConfig({ cwd: directory, env: {}, file: packagedConfigFile() });
  assert.is(config.nodes.length, 3);
  assert.is(config.settings['offsets.topic.num.partitions'], 8);
  assert.is(config.settings['group.initial.rebalance.delay.ms'], 0);
});

test('the resolved configuration round-trips through config.json', () => {
  const config = load('clusterName: c\n', { sets: ['num.shards=2', 'nodes.1.rack=a'] });
  writeResolvedConfig(config);
  const file = resolvedConfigFile(config.dataDir);
  assert.equal(readResolvedConfig(file), config);
  const moved = join(directory, 'moved');
  cpSync(config.dataDir, moved, { recursive: true });
  assert.is(readResolvedConfig(resolvedConfigFile(moved)).dataDir, moved, 'a copy is another one');
  writeFileSync(file, '{}');
  assert.throws(() => readResolvedConfig(file), /cannot use .*config.json: format version/);
});

test('an unknown key names its place and the nearest right one', () => {
  assert.is(
    refusal('settings:\n  num.partition: 3\n'),
    'cluster.yml:2:3: settings.num.partition: unknown key; did you mean "num.partitions"?',
  );
  assert.is(refusal('nodez: 3\n'), 'cluster.yml:1:1: nodez: unknown key; did you mean "nodes"?');
  assert.match(
    refusal('nodes:\n  - id: 1\n    hots: x\n') ?? '',
    /^cluster.yml:3:5: nodes.0.hots.*"host"/,
  );
  assert.match(refusal('settings:\n  zzzzzzzzzz: 1\n') ?? '', /2:3: .*known keys: num.partitions/);
});

test('a bad value names its place, itself and what is allowed', () => {
  assert.is(
    refusal('settings:\n  num.partitions: six\n'),
    'cluster.yml:2:19: settings.num.partitions: "six" is not allowed; ' +
      'expected a whole number from 1 to 10000',
  );
  assert.match(refusal('settings:\n  num.partitions: 0\n') ?? '', /2:19: .*: 0 is not allowed/);
  assert.match(
    refusal('settings:\n  durability: fast\n') ?? '',
    /2:15: settings.durability: "fast" is not allowed; expected one of "synced", "cached"/,
  );
  assert.match(
    refusal('settings:\n  auto.create.topics.enable: maybe\n') ?? '',
    /expected true or false/,
  );
  assert.match(
    refusal('settings: 3\n') ?? '',
    /1:11: settings: 3 is not allowed; expected a mapping/,
  );
  assert.match(refusal('nodes: []\n') ?? '', /1:8: nodes: \[\] is not allowed; expected a list/);
  assert.match(
    refusal('nodes:\n  - host: 127.0.0.1\n') ?? '',
    /2:5: nodes.0: the key "id" is missing/,
  );
});

test('all errors are reported together', () => {
  const text = refusal('settings:\n  num.partitions: 0\n  num.shards: 0\n') ?? '';
  assert.is(text.split('\n').length, 2);
});

test('bad YAML names its place', () => {
  assert.match(refusal('nodes: [1,\n') ?? '', /^cluster.yml:\d+:\d+: /);
  assert.match(refusal('host: a\nhost: b\n') ?? '', /^cluster.yml:2:1: .*unique/);
  assert.match(refusal('settings:\n\tnum.shards: 1\n') ?? '', /^cluster.yml:2:1: .*[Tt]ab/);
  assert.match(refusal('- 1\n') ?? '', /^cluster.yml:1:1: expected keys/);
});

test('--set wins over the environment, that over the file, that over the default', () => {
  const text = 'settings:\n  num.partitions: 3\n';
  const env = { LOGRAFT_NUM_PARTITIONS: '4' };
  assert.is(load('').settings['num.partitions'], 1);
  assert.is(load(text).settings['num.partitions'], 3);
  assert.is(load(text, { env }).settings['num.partitions'], 4);
  const sets = ['num.partitions=5', 'num.partitions=6'];
  assert.is(load(text, { env, sets }).settings['num.partitions'], 6);
  assert.ok(load('', { sets }).setNames.has('num.partitions'));
});

test('overrides are typed, and blamed by name', () => {
  assert.is(
    load('', { sets: ['auto.create.topics.enable=false'] }).settings['auto.create.topics.enable'],
    false,
  );
  assert.match(
    refusal('', { sets: ['num.partitions=six'] }) ?? '',
    /^--set num.partitions=six: "six"/,
  );
  assert.match(
    refusal('', { sets: ['num.partition=6'] }) ?? '',
    /no setting "num.partition"; did you mean "num.partitions"/,
  );
  assert.match(refusal('', { sets: ['num.partitions'] }) ?? '', /expected KEY=VALUE/);
  const env = { LOGRAFT_NUM_PARTITIONS: 'six' };
  assert.match(refusal('', { env }) ?? '', /^LOGRAFT_NUM_PARTITIONS=six: "six" is not allowed/);
  assert.match(
    refusal('', { env: { LOGRAFT_NUM_PARTITION: '1' } }) ?? '',
    /did you mean LOGRAFT_NUM_PARTITIONS/,
  );
});

test('a bad value in the file that is overridden does no harm', () => {
  assert.is(
    load('settings:\n  num.shards: no\n', { sets: ['num.shards=2'] }).settings['num.shards'],
    2,
  );
});

function warningsOf(text: string, env: LoadOptions['env']): string[] {
  const warnings: string[] = [];
  load(text, { env, warn: (warning) => warnings.push(warning) });
  return warnings;
}

test('unknown variables cause a warning, reserved ones do not', () => {
  const env = {
    LOGRAFT_SUPERVISOR_PID: '1',
    LOGRAFT_BOOT_ID: 'x',
    LOGRAFT_SOMETHING_ELSE: 'y',
    LOGRAFT_PORT: '9092',
  };
  assert.equal(
    warningsOf('', env).map((warning) => warning.split(' ')[0]),
    ['LOGRAFT_SOMETHING_ELSE', 'LOGRAFT_PORT'],
  );
});

test('the variables that Kubernetes sets for a service are ignored', () => {
  const links = {
    SERVICE_HOST: '10.0.0.7',
    SERVICE_PORT: '9092',
    SERVICE_PORT_KAFKA_PLAIN: '9092',
    PORT: 'tcp://10.0.0.7:9092',
    PORT_9092_TCP: 'tcp://10.0.0.7:9092',
    PORT_9092_TCP_PROTO: 'tcp',
    PORT_9092_TCP_PORT: '9092',
    PORT_9092_TCP_ADDR: '10.0.0.7',
  };
  for (const service of ['', '0_', 'HTTP_', 'BASE_', 'NODES_1_KAFKA_']) {
    const env = Object.fromEntries(
      Object.entries(links).map(([name, value]) => [`LOGRAFT_${service}${name}`, value]),
    );
    assert.equal(warningsOf('', env), []);
    assert.equal(load('', { env }), load(''));
  }
});

test('every source accepts units, quoted numbers and any letter case', () => {
  for (const [name, text, expected] of [
    ['log.segment.bytes', '1GB', 1e9],
    ['log.segment.bytes', '1.5 GiB', 1_610_612_736],
    ['log.segment.bytes', '512Mi', 536_870_912],
    ['log.segment.bytes', '8.2mb', 8_200_000],
    ['log.retention.ms', '7d', 604_800_000],
    ['log.retention.ms', '1h 30m', 5_400_000],
    ['log.retention.ms', '2 Weeks', 1_209_600_000],
    ['log.retention.ms', '-1', -1],
    ['log.retention.ms', '9223372036854775807', Number.MAX_SAFE_INTEGER],
    ['offsets.retention.minutes', '2d', 2_880],
    ['num.partitions', '1_000', 1_000],
    ['auto.create.topics.enable', 'FaLsE', false],
    ['auto.create.topics.enable', 'no', false],
    ['log.message.timestamp.type', 'logappendtime', 'LogAppendTime'],
  ] as const) {
    for (const { settings } of [
      load(`settings:\n  ${name}: ${text}\n`),
      load(`settings:\n  ${name}: "${text}"\n`),
      load('', { sets: [`${name}=${text}`] }),
      load('', { env: { [environmentName(name)]: text } }),
      settingsFor(3, { [name]: text }),
    ]) {
      assert.is(settings[name], expected, `${name}=${text}`);
    }
  }
});

test('ambiguous, inexact and mismatched quantities are refused', () => {
  const sets = ['6M', '1GB', '1,5h', '1h30', '-1d', '0.5ms', 'd', ''].map(
    (text) => `log.retention.ms=${text}`,
  );
  for (const set of [...sets, 'offsets.retention.minutes=90s']) {
    assert.match(refusal('', { sets: [set] }) ?? '', /a duration such as/, set);
  }
  assert.match(refusal('', { sets: ['log.segment.bytes=2GiB'] }) ?? '', /to 2147483647/);
  assert.match(refusal('settings: {log.retention.ms: 60.000}') ?? '', /"60.000" is not allowed/);
});

test('topic configs are converted to the form of the protocol', () => {
  const unchanged = { 'segment.ms': '9223372036854775807', 'unknown.ms': '7d' };
  assert.equal(
    canonicalTopicConfigs({
      ...unchanged,
      'retention.ms': '7d',
      'segment.bytes': '1MiB',
      durability: 'Cached',
    }),
    { ...unchanged, 'retention.ms': '604800000', 'segment.bytes': '1048576', durability: 'cached' },
  );
});

test('among retention aliases the higher source wins, then the finer unit', () => {
  const retention = (text: string, ...sets: string[]) =>
    load(`settings: {${text}}`, { sets }).settings['log.retention.ms'];
  const both = 'log.retention.hours: 1, log.retention.minutes: 5';
  assert.is(retention('log.retention.hours: -1'), -1);
  assert.is(retention(both), 300_000);
  assert.is(retention('log.retention.ms: 9', 'log.retention.hours=2'), 7_200_000);
  assert.is(retention(both, 'log.retention.ms=9'), 9);
  assert.match(warningsOf(`settings: {${both}}`, {}).join(), /hours is ignored because .*minutes/);
  assert.equal([...load('settings: {log.roll.hours: 1}').setNames], ['log.roll.ms']);
  assert.is(settingsFor(1, { 'log.retention.minutes': 1 }).settings['log.retention.ms'], 60_000);
});

test('the file may be UTF-16, as PowerShell writes it', () => {
  assert.is(load(Buffer.from('\ufeffclusterName: Zürich\r\n', 'utf16le')).clusterName, 'Zürich');
});

test('DescribeConfigs reports the name of the cluster', () => {
  const reader = configReader(brokerConfig(load('clusterName: staging'), 1), () => EMPTY_IMAGE);
  assert.is(reader.broker(['cluster.name'])[0]?.value, 'staging');
});

test('CR line endings and no-break spaces do not change the meaning', () => {
  const text = '# comment\rsettings:\r\u00a0\u00a0num.partitions:\u00a06\r';
  assert.is(load(text).settings['num.partitions'], 6);
});

test('nodes may be a count or a list of ids', () => {
  assert.equal(load('nodes: 5').voters, [1, 2, 3, 4, 5]);
  assert.equal(load('nodes: [4, "5"]').voters, [4, 5]);
  assert.is(load('nodes: "2"', { sets: ['nodes.2.rack=b'] }).nodes[1]?.rack, 'b');
  assert.is(load('nodes: [{id: "1", rack: 01}]').nodes[0]?.rack, '01');
  assert.match(refusal('nodes: 1000000000') ?? '', /1 to 99 nodes, or their number/);
});

test('~ is the home directory, unless an earlier version put data under that name', () => {
  assert.is(load('dataDir: ~/logs').dataDir, join(homedir(), 'logs'));
  const literal = join(directory, '~', 'old');
  mkdirSync(literal, { recursive: true });
  assert.is(load('dataDir: ~/old').dataDir, literal);
});

test('the shape of each setting is a schema by all of its rules', () => {
  const ajv = new Ajv({ strict: true });
  ajv.addVocabulary(['unit']);
  for (const [name, shape] of Object.entries(SETTING_SHAPES)) {
    assert.ok(ajv.validateSchema(shape), `${name}: ${ajv.errorsText()}`);
    ajv.compile(shape);
  }
});

test('nodes may be counted from 0, and so are their ports then', () => {
  const text = 'basePort: 9092\nnodes:\n  - {id: 0}\n  - {id: 1, rack: b}\n  - {id: 2}\n';
  const ports = (config: ReturnType<typeof load>): number[][] =>
    config.nodes.map((node) => [node.id, node.kafkaPort, node.peerPort, node.httpPort]);
  const first = [0, 9092, 9193, 9293];
  assert.equal(ports(load(text)), [first, [1, 9093, 9194, 9294], [2, 9094, 9195, 9295]]);
  const two = load(text, { nodeCount: 2 });
  assert.equal(ports(two), [first, [1, 9093, 9194, 9294]]);
  assert.is(two.nodes[1]?.rack, 'b');
});

test('keys of the file and of nodes can be overridden too', () => {
  const env = { LOGRAFT_DATA_DIR: '/somewhere', LOGRAFT_NODES_2_RACK: 'b' };
  const config = load('', { env, sets: ['basePort=20000', 'nodes.3.kafkaPort=21000'] });
  assert.is(config.dataDir, '/somewhere');
  assert.equal(
    config.nodes.map((n) => n.kafkaPort),
    [20_000, 20_001, 21_000],
  );
  assert.equal(
    config.nodes.map((n) => n.rack),
    [null, 'b', null],
  );
  assert.match(refusal('', { sets: ['nodes.9.rack=x'] }) ?? '', /there is no node 9/);
});

test('every setting has its own variable', () => {
  assert.is(environmentName('num.partitions'), 'LOGRAFT_NUM_PARTITIONS');
  assert.is(environmentName('dataDir'), 'LOGRAFT_DATA_DIR');
  const names = SETTINGS.map((s) => environmentName(s.name));
  assert.is(new Set(names).size, SETTINGS.length);
});

test('every default satisfies its own bounds and has a description', () => {
  const sets = SETTINGS.map((s) => `${s.name}=${s.defaultValue}`);
  assert.is(refusal('', { sets }), undefined);
  for (const setting of SETTINGS) assert.match(setting.doc, /^[A-Z].*\.$/, setting.name);
});

test('flags for nodes and ports shape the cluster', () => {
  const config = load('nodes:\n  - {id: 1, rack: a, kafkaPort: 1234}\n', {
    nodeCount: 5,
    basePort: 30_000,
  });
  assert.equal(config.voters, [1, 2, 3, 4, 5]);
  assert.equal(
    config.nodes.map((n) => n.kafkaPort),
    [30_000, 30_001, 30_002, 30_003, 30_004],
  );
  assert.is(config.nodes[0]?.rack, 'a');
});

test('replication fits the nodes unless more was asked for', () => {
  const one = load('settings:\n  default.replication.factor: 3\n', { nodeCount: 1 });
  assert.is(one.settings['default.replication.factor'], 1);
  assert.is(one.settings['offsets.topic.replication.factor'], 1);
  const sets = ['default.replication.factor=3'];
  assert.match(refusal('', { nodeCount: 1, sets }) ?? '', /only 1 nodes to hold replicas/);
});

test('nothing but loopback without --insecure', () => {
  assert.match(
    refusal('host: 10.1.2.3\n') ?? '',
    /^cluster.yml:1:7: node 1 would listen on 10.1.2.3/,
  );
  const own = 'nodes:\n  - id: 1\n  - id: 2\n    host: 10.1.2.3\n';
  assert.match(refusal(own) ?? '', /^cluster.yml:4:11: node 2 would listen/);
  assert.is(refusal('host: 10.1.2.3\n', { isInsecure: true }), undefined);
  for (const host of ['localhost', '127.0.0.9', '"::1"'])
    assert.is(refusal(`host: ${host}\n`), undefined);
  const wildcard = 'host: 0.0.0.0\n';
  assert.match(refusal(wildcard, { isInsecure: true }) ?? '', /needs an advertisedHost/);
});

test('clients are told the advertised name as it was written', () => {
  const advertised = (text: string) => load(text, { isInsecure: true }).nodes[0]?.advertisedHost;
  assert.is(advertised('nodes:\n  - {id: 1, advertisedHost: localhost}\n'), 'localhost');
  assert.is(
    advertised('nodes:\n  - {id: 1, host: 0.0.0.0, advertisedHost: localhost}\n'),
    'localhost',
  );
  assert.is(advertised('host: localhost\n'), '127.0.0.1');
});

test('ports and ids that clash are refused with both owners', () => {
  assert.match(refusal('nodes:\n  - id: 1\n  - id: 1\n') ?? '', /two nodes have the id 1/);
  const clash = 'nodes:\n  - {id: 1, kafkaPort: 9200}\n  - {id: 2, peerPort: 9200}\n';
  assert.match(refusal(clash) ?? '', /9200 is both kafkaPort of node 1 and peerPort of node 2/);
  assert.match(refusal('basePort: 65500\n') ?? '', /above 65535/);
});

test('pairs of settings keep their order', () => {
  const sets = ['raft.heartbeat.interval.ms=700'];
  assert.match(
    refusal('', { sets }) ?? '',
    /^--set raft.*must be less than raft.election.timeout.ms \(600\)/,
  );
});

test('a named file that is missing is an error, a missing ./cluster.yml is not', () => {
  assert.throws(
    () => loadClusterConfig({ cwd: directory, env: {}, file: 'nope.yml' }),
    /there is no config file/,
  );
  const config = loadClusterConfig({ cwd: tmpdir(), env: {} });
  assert.is(config.configFile, packagedConfigFile());
});

test.run();
