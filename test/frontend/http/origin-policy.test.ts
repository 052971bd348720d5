/** The Host and Origin headers that a node accepts. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { BrokerConfig } from '#src/config/config.js';
import { defaultListeners, type Listener } from '#src/config/listeners.js';
import { plainNode } from '#src/config/node.js';
import { originPolicies } from '#src/frontend/origin-policy.js';

function visitorsAt(host: string, advertisedHost = host) {
  // The node's other listeners must have no influence.
  const others = plainNode(1, '10.0.0.1', 9092);
  const [, http] = defaultListeners({ ...others, host, advertisedHost });
  const listener = { ...(http as Listener), name: 'tested' };
  const node = { ...others, listeners: [...others.listeners, listener] };
  return originPolicies({ node, cluster: { nodes: [node] } } as unknown as BrokerConfig)(listener);
}

test('Host must be an IP address, localhost or an advertised host', () => {
  const { isAllowedHost } = visitorsAt('127.0.0.1', 'Logs.internal');
  const own = ['127.0.0.1:9293', '[::1]:9293', '10.0.0.7', 'localhost', 'LOCALHOST:1'];
  for (const host of [...own, 'app.localhost', 'logs.internal:9293'])
    assert.ok(isAllowedHost(host), host);
  for (const host of ['evil.example', 'localhost.evil.example:9293', '', ':', 'a b']) {
    assert.not(isAllowedHost(host), host);
  }
});

test('Origin must be local', () => {
  const { isAllowedOrigin } = visitorsAt('127.0.0.1');
  for (const page of ['http://localhost:3000', 'https://127.0.0.1', 'http://[::1]:8080']) {
    assert.ok(isAllowedOrigin(page), page);
  }
  for (const page of ['null', 'https://evil.example', 'http://10.0.0.7', 'file://', '']) {
    assert.not(isAllowedOrigin(page), page);
  }
});

test('a node that is not on loopback allows every host and origin', () => {
  const { isAllowedHost, isAllowedOrigin } = visitorsAt('0.0.0.0');
  assert.ok(isAllowedHost('logs.example') && isAllowedOrigin('https://app.example'));
});

test.run();
