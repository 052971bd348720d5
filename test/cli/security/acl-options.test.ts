/** The bindings and filters that the options of `lograft acl` stand for. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type AclOptions, bindingsOf } from '#src/cli/security/acl-options.js';

function grants(options: AclOptions): string {
  const bindings = bindingsOf({ user: ['ada'], topic: ['t'], ...options });
  return bindings.map(({ operation, resourceName }) => `${operation} ${resourceName}`).join(', ');
}

test('the roles grant what kafka-acls.sh grants', () => {
  assert.is(
    grants({ producer: true, transactionalId: ['x'] }),
    'WRITE t, DESCRIBE t, CREATE t, WRITE x, DESCRIBE x',
  );
  assert.is(grants({ consumer: true, group: ['g'] }), 'READ t, DESCRIBE t, READ g');
  assert.is(
    grants({ operation: ['Read,alter-configs', 'AlterConfigs'] }),
    'READ t, ALTER_CONFIGS t',
  );
});

test('rules that could never match are refused', () => {
  const operation = ['write'];
  assert.throws(() => grants({ operation, topic: ['logs-*'] }), /expected one name/);
  assert.throws(() => grants({ operation, topic: ['a,b'] }), /expected one name/);
  assert.throws(() => grants({ operation, topic: [''], prefixed: true }), /is empty/);
  assert.throws(() => grants({ operation, group: ['g'] }), /--group has read/);
  assert.throws(() => grants({ operation, principal: ['user:bob'] }), /expected User:NAME/);
  assert.throws(() => grants({ producer: true, group: ['g'] }), /does not apply/);
});

test('an AMQP exchange is a topic resource', () => {
  const topic = ['exchange:logs', 'prod.exchange:a/b'];
  const bindings = bindingsOf({ user: ['ada'], topic, operation: ['write'] });
  assert.equal(
    bindings.map(({ resourceName }) => resourceName),
    topic,
  );
});

test.run();
