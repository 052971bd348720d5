/** The ACL index against a model that scans every ACL. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import {
  ACL_OPERATIONS,
  type AclBinding,
  type AclOperation,
} from '#src/security/acl/acl-binding.js';
import { AclIndex, operationBit } from '#src/security/acl/acl-index.js';
import { canonicalHost } from '#src/security/acl/canonical-host.js';
import { acl } from '../../support/acl.js';

const ALICE = { principal: 'User:alice', host: '10.0.0.1' };
const OWN_HOSTS = ['*', '10.0.0.1', '::ffff:10.0.0.1'];
const OPERATIONS = Object.keys(ACL_OPERATIONS) as AclOperation[];
const PATTERNS = ['*', 'a', 'b', 'aa', 'ab', 'a*', 'A', 'aba'];
/** Every name matches the same patterns as one of these. */
const NAMES = ['z', ...PATTERNS, ...PATTERNS.map((name) => `${name}z`)];

function model(acls: AclBinding[], allowIfNoAcl: boolean, wanted: AclOperation, name: string) {
  const ofTopic = acls
    .filter(({ resourceType }) => resourceType === 'TOPIC')
    .filter(({ patternType, resourceName }) =>
      patternType === 'PREFIXED'
        ? name.startsWith(resourceName)
        : [name, '*'].includes(resourceName),
    );
  if (ofTopic.length === 0) return allowIfNoAcl;
  const has = (type: string, operations: string[]) =>
    ofTopic.some(
      ({ principal, host, operation, permissionType }) =>
        ['User:alice', 'User:*'].includes(principal) &&
        OWN_HOSTS.includes(host) &&
        permissionType === type &&
        operations.includes(operation),
    );
  if (has('DENY', ['ALL', wanted])) return false;
  if (wanted === 'DESCRIBE' && has('ALLOW', ['READ', 'WRITE', 'DELETE', 'ALTER'])) return true;
  if (wanted === 'DESCRIBE_CONFIGS' && has('ALLOW', ['ALTER_CONFIGS'])) return true;
  return has('ALLOW', ['ALL', wanted]);
}

function randomAcl(prng: Prng): AclBinding {
  const operation = prng.chance(0.2) ? 'ALL' : prng.pick(OPERATIONS);
  return acl(`${operation} ${prng.chance(0.8) ? 'TOPIC' : 'GROUP'}`, prng.pick(PATTERNS), {
    patternType: prng.chance(0.5) ? 'LITERAL' : 'PREFIXED',
    principal: prng.pick(['User:alice', 'User:alice', 'User:*', 'User:Alice', 'Group:*']),
    host: prng.pick([...OWN_HOSTS, '10.0.0.10']),
    permissionType: prng.chance(0.35) ? 'DENY' : 'ALLOW',
  });
}

test('random ACLs give the decisions of the model', () => {
  for (let seed = 1; seed <= 1_000; seed++) {
    const prng = new Prng(seed);
    const acls = Array.from({ length: prng.int(0, 30) }, () => randomAcl(prng));
    const allowIfNoAcl = prng.chance(0.3);
    const index = new AclIndex(acls, allowIfNoAcl);
    for (const operation of OPERATIONS) {
      const expected = NAMES.filter((name) => model(acls, allowIfNoAcl, operation, name));
      const bit = operationBit(operation);
      const allowed = NAMES.filter((name) => (index.operations(ALICE, 'TOPIC', name) & bit) !== 0);
      assert.equal(allowed, expected, `seed ${seed} ${operation}`);
      assert.is(index.allowsAny(ALICE, operation, 'TOPIC'), expected.length > 0, `seed ${seed}`);
    }
  }
});

test('spellings of one address are equal, and different addresses are not', () => {
  const addresses = [
    ['::1', '[::1]', '0:0:0:0:0:0:0:1'],
    ['fe80::a', 'FE80:0::000A', 'fe80::a%eth0', '[fe80::a%2]'],
    ['1.2.3.4', '::ffff:1.2.3.4', '[::FFFF:102:304]'],
    ['::1.2.3.4'],
    ['*'],
    [':::'],
  ];
  for (const same of addresses) assert.is(new Set(same.map(canonicalHost)).size, 1, same.join());
  assert.is(new Set(addresses.flat().map(canonicalHost)).size, addresses.length);
});

test.run();
