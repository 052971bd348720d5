/** The permissions that topology changes need. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { applyRecord } from '#src/control/image/image.js';
import type { TopologyChange } from '#src/control/image/topology/changes.js';
import { vhostResource } from '#src/control/image/topology/resources.js';
import { changePermissions } from '#src/service/access/topology-rules.js';
import { createRecord, idOf, imageWithBrokers } from '../fixtures.js';
import { bind, deleteQueue, exchange, PUT_VHOST, policy, queue } from './topology-model.js';

const image = applyRecord(imageWithBrokers(1), createRecord('events', idOf('topic', 1), 1, [1]));

function needs(change: TopologyChange, expected: string): void {
  const all = changePermissions(image, change).map((each) => each.join(' ').replace('TOPIC ', ''));
  assert.is([...new Set(all)].join(', '), expected);
}

test('forwarding needs READ on the source and WRITE on the destination', () => {
  needs(bind('x', 'q'), 'WRITE amqp.q, READ amqp.exchange:x');
  needs(bind('x', 'x2'), 'WRITE amqp.exchange:x2, READ amqp.exchange:x');
  const alternate = { vhost: '/', arguments: { 'alternate-exchange': 'y' } };
  needs(exchange('x', 'topic', alternate), 'CREATE exchange:x, READ exchange:x, WRITE exchange:y');
  const anyQueue = { 'x-dead-letter-exchange': '' };
  const oneQueue = { ...anyQueue, 'x-dead-letter-routing-key': 'events' };
  needs(queue('q', { vhost: '/', arguments: anyQueue }), 'CREATE q, READ q, WRITE exchange:');
  needs(queue('q', { vhost: '/', arguments: oneQueue }), 'CREATE q, READ q, WRITE events');
});

test('an existing topic needs the permissions of a subscription', () => {
  const limited = queue('events', { vhost: '/', arguments: { 'x-max-length': 1 } });
  needs(limited, 'CREATE events, READ events, READ GROUP events, ALTER_CONFIGS events');
  needs(deleteQueue('events', '/'), 'DELETE events, DELETE GROUP events');
});

test('vhosts and policies belong to the cluster, and vhost prefixes do not nest', () => {
  for (const change of [PUT_VHOST, policy('p', {})]) needs(change, 'ALTER CLUSTER kafka-cluster');
  assert.not(vhostResource('a.b').startsWith(vhostResource('a')));
  assert.is.not(vhostResource('a.b'), vhostResource('a/b'));
});

test.run();
