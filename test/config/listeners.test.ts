/** The listener and security sections of cluster.yml. */
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { LograftError } from '#src/base/errors.js';
import { withOwnAddresses } from '#src/cli/cluster/own-addresses.js';
import { clusterConfigOf, type LoadOptions } from '#src/config/config.js';
import type { Listener } from '#src/config/listeners.js';
import {
  readResolvedConfig,
  resolvedConfigFile,
  writeResolvedConfig,
} from '#src/config/node-config.js';
import { tempDir } from '../support/temp-dir.js';

const BASE = { cwd: '/', env: {} };
const TLS = 'tls: {cert: c, key: k}';
const HOSTS = `host: 0.0.0.0
nodes: [{id: 1, advertisedHost: a}, {id: 2, advertisedHost: b}]
`;

function load(text: string, options: Partial<LoadOptions> = {}) {
  return clusterConfigOf('/etc/c.yml', text, { ...BASE, ...options });
}

function refusal(text: string, options: Partial<LoadOptions> = {}): string {
  try {
    load(text, options);
    return 'accepted';
  } catch (error) {
    assert.is((error as LograftError).code, 'CONFIG_INVALID');
    return (error as Error).message;
  }
}

const kafka = (keys: string) => `listeners: [{name: kafka, ${keys}}]\n`;
const extra = (keys: string) => `listeners: [{name: kafka}, {name: x, protocol: kafka, ${keys}}]\n`;
const oauth = (url: string) =>
  `${kafka('sasl: OAUTHBEARER')}oauth: {jwksUrl: "${url}", issuer: i, audience: a}`;

/** The listen port and the advertised address of listener x on each node. */
function addresses(text: string, options: Partial<LoadOptions> = {}): string[] {
  return load(text, { isInsecure: true, ...options }).nodes.map(({ listeners }) => {
    const { address, advertised } = listeners[1] as Listener;
    return `${address.port} ${advertised.host}:${advertised.port}`;
  });
}

test('ports count up only among nodes that share a host', () => {
  assert.equal(addresses(`${extra('port: 70')}nodes: 2`), ['70 127.0.0.1:70', '71 127.0.0.1:71']);
  assert.equal(addresses(HOSTS + extra('port: 70')), ['70 a:70', '70 b:70']);
  const mapped = (host: string) =>
    HOSTS + extra(`port: 70, advertisedHost: "${host}", advertisedPort: 80`);
  assert.equal(addresses(mapped('gateway')), ['70 gateway:80', '70 gateway:81']);
  assert.equal(addresses(mapped('n{id}')), ['70 n1:80', '70 n2:80']);
});

test('--base-port keeps the ports of all listeners within its range', () => {
  const listeners = [...'abcdefgh'].map((name) => ({ name, protocol: 'kafka', port: 70 }));
  const { nodes } = load(JSON.stringify({ listeners }), { basePort: 1_000, nodeCount: 19 });
  const ports = nodes.flatMap((node) => node.listeners.map(({ address }) => address.port));
  assert.is(new Set(ports.filter((port) => port >= 1_000 && port < 1_300)).size, 8 * 19);
});

test("flags override one node's addresses", () => {
  const text = HOSTS + extra('port: 70');
  const own = (advertisedListeners: string) =>
    withOwnAddresses(BASE, 2, { advertisedHost: 'pod', advertisedListeners });
  assert.equal(addresses(text, own('')), ['70 a:70', '70 pod:70']);
  assert.equal(addresses(text, own('x=[fd00::2]:5')), ['70 a:70', '70 fd00::2:5']);
  assert.equal(addresses(text, { sets: ['nodes.1.listeners.x.port=6'] }), ['6 a:6', '70 b:70']);
  assert.is(refusal(text, own('y://h')), '--advertised-listeners y://h: there is no listener "y"');
});

test('values may be typed loosely, and paths are relative to the file', () => {
  const { nodes, security } = load(
    `${kafka('tls: "yes", sasl: plain')}${TLS}\nauthorization: {superUsers: "User:a"}`,
  );
  assert.equal(
    nodes[0]?.listeners.map(({ tls, sasl }) => [tls, sasl]),
    [[true, ['PLAIN']]],
  );
  assert.is(security.tls?.key, '/etc/k');
  assert.equal(security.authorization, {
    enabled: true,
    superUsers: ['User:a'],
    allowIfNoAcl: false,
  });
});

const REFUSALS: readonly (readonly [text: string, line: number, message: string])[] = [
  [kafka('sasll: PLAIN'), 1, 'did you mean "sasl"'],
  [kafka('sasl: [GSSAPI]'), 1, 'expected one of "SCRAM-SHA-256"'],
  [kafka('tls: true'), 1, 'needs the key tls'],
  [kafka('clientAuth: required'), 1, 'clientAuth without TLS'],
  [kafka('tls: true, clientAuth: required') + TLS, 1, 'needs the key tls.clientCa'],
  [`${kafka('tls: true')}tls: {cert: c, key: k, clientCa: a}`, 2, 'nothing uses tls.clientCa'],
  [kafka('sasl: OAUTHBEARER'), 1, 'needs the key oauth'],
  [kafka('protocol: http'), 1, 'cannot serve http'],
  [`${kafka('port: 70')}nodes: [{id: 1, kafkaPort: 71}]`, 2, 'kafkaPort has no effect'],
  ['listeners: [{name: http}]', 1, 'no Kafka listener'],
  ['listeners: [{name: http, sasl: SCRAM-SHA-256}]', 1, 'cannot use SCRAM'],
  ['listeners:\n- name: kafka\n- name: KAFKA', 3, 'listed twice'],
  [extra(''), 1, 'has no port'],
  [extra('port: 9094'), 1, '9094 is both listener x of node 1 and listener kafka of node 3'],
  [extra('port: 70, advertisedHost: "h:1"'), 1, 'whose host has a port'],
  [HOSTS + extra('port: 70, advertisedHost: h'), 3, 'advertise h:70, as does node 1'],
  [TLS, 1, 'nothing uses tls'],
  [`${TLS}\npeers: {accept: tls}`, 2, 'needs the key tls.ca'],
  ['peers: {security: secret}', 1, 'needs the key peers.secretFile'],
  ['peers: {secretFile: s}', 1, 'nothing uses peers.secretFile'],
  [oauth('http://idp.example/keys'), 2, 'not a secure source'],
  ['authorization: {enabled: true}', 1, 'has no superUsers'],
  ['authorization: {superUsers: "User:a;User:b"}', 1, 'expected one principal'],
  ['initialUsers: [{name: a}]', 1, 'either passwordFile or credentials'],
  [oauth('https://a:hunter2@idp.example'), 2, 'contains credentials'],
  ['initialUsers: {name: a, password: hunter2}', 1, 'expected a list'],
  ['initialUsers: [{name: a, credentials: SCRAM-SHA-256$hunter2}]', 1, 'the path of a file'],
];

for (const [text, line, message] of REFUSALS) {
  test(`refused with its line and without secrets: ${message}`, () => {
    const actual = refusal(text);
    assert.match(actual, `/etc/c.yml:${line}:`);
    assert.match(actual, message);
    assert.not.match(actual, 'hunter2');
  });
}

test('off loopback, each port without authentication is named', () => {
  const missing = (text: string) => refusal(text).match(/(?<=, but )(listener \w+|peers\.\w+)/g);
  const peers = (accept: string) =>
    `peers: {security: secret, secretFile: s, accept: [${accept}]}\n`;
  assert.equal(missing(HOSTS), ['listener kafka', 'listener http', 'peers.security']);
  assert.equal(missing(extra('port: 70, host: 0.0.0.0')), ['listener x']);
  assert.equal(missing(HOSTS + kafka('sasl: PLAIN') + peers('none')), ['peers.accept']);
  const tls = 'tls: {cert: c, key: k, clientCa: a}';
  const mutual = (mode: string) =>
    HOSTS + peers('') + kafka(`tls: true, clientAuth: ${mode}`) + tls;
  assert.equal(missing(mutual('requested')), ['listener kafka']);
  assert.is(refusal(mutual('required')), 'accepted');
});

test('only passwords and tokens that cross the network unencrypted get a warning', () => {
  const warnings: string[] = [];
  const plain = kafka('sasl: PLAIN');
  const safe = [
    plain,
    HOSTS + kafka('sasl: SCRAM-SHA-256'),
    HOSTS + kafka('sasl: PLAIN, tls: true') + TLS,
  ];
  for (const text of [...safe, HOSTS + plain]) {
    load(text, { isInsecure: true, warn: (warning) => warnings.push(warning) });
  }
  assert.equal(warnings, [
    '/etc/c.yml:3:33: clients of listener kafka send passwords unencrypted; add "tls: true"',
  ]);
});

test('config.json stays compatible with version 0.1.0 unless it has security', () => {
  const dataDir = tempDir();
  const file = resolvedConfigFile(dataDir);
  const written = (text: string) => {
    writeResolvedConfig(load(text, { dataDir }));
    return JSON.parse(readFileSync(file, 'utf8'), (key, value) =>
      /^(listeners|security)$/.test(key) ? undefined : value,
    );
  };
  assert.is(written(kafka('sasl: PLAIN')).formatVersion, 2);
  const old = written('');
  assert.is(old.formatVersion, 1);
  writeFileSync(file, JSON.stringify(old));
  const released = load('listeners: [{ name: kafka }, { name: http }]', { dataDir });
  assert.equal(readResolvedConfig(file), released);
});

test('only a local, unsecured cluster serves NSQ without configuration', () => {
  const ports = (...input: Parameters<typeof load>) =>
    load(...input)
      .nodes[1]?.listeners.filter(({ name }) => name.startsWith('nsq'))
      .map(({ address }) => address.port);
  assert.equal(ports(''), [4152, 4153, 4162]);
  assert.equal(ports('', { basePort: 20_000 }), [20_221, 20_231, 20_241]);
  assert.equal(ports('nodes: [{ id: 1, httpPort: 4152 }, { id: 2 }]'), [9313, 4153, 4162]);
  assert.equal(ports('host: 192.0.2.1', { isInsecure: true }), []);
  assert.equal(ports(kafka('sasl: PLAIN')), []);
  assert.equal(ports('listeners: [{ name: kafka }, { name: nsq }]'), [4152]);
});

test.run();
