/** Samples of the records and controller operations for users, ACLs and quotas. */
import type { SecurityRecord } from '#src/control/image/security-image.js';
import type { SecurityOp } from '#src/control/security-operations.js';
import type { AclBinding } from '#src/security/acl/acl-binding.js';
import type { ScramCredential } from '#src/security/sasl/scram.js';

const credential: ScramCredential = {
  salt: Buffer.of(1),
  iterations: 2,
  storedKey: Buffer.of(3),
  serverKey: Buffer.of(4),
};
const binding: AclBinding = {
  resourceType: 'TOPIC',
  resourceName: 's1',
  patternType: 'PREFIXED',
  principal: 's2',
  host: 's3',
  operation: 'READ',
  permissionType: 'DENY',
};
const entity = { user: 's1', 'client-id': null };

export const records: readonly SecurityRecord[] = [
  { kind: 'cluster-secret', secret: Buffer.of(1) },
  {
    kind: 'scram-user',
    name: 's1',
    credentials: { 'SCRAM-SHA-512': credential },
    createdOffset: 5,
  },
  { kind: 'initial-user', name: 's1' },
  { kind: 'delete-acls', bindings: [binding] },
  { kind: 'create-acl', binding },
  { kind: 'client-quota', entity, values: { max_connections: 2 } },
];

export const secretKeyRecord: SecurityRecord = {
  kind: 'scram-user',
  name: 's1',
  credentials: { secretKey: 's2' },
  createdOffset: 3,
};

export const secretKeyOperation: SecurityOp = {
  kind: 'alterUsers',
  changes: [{ name: 's1', secretKey: 's2' }],
};

export const operations: readonly SecurityOp[] = [
  { kind: 'alterUsers', changes: [{ name: 's1', mechanism: 'SCRAM-SHA-256', credential }] },
  { kind: 'storeInitialUsers', users: [{ name: 's1', credentials: {} }] },
  { kind: 'createAcls', bindings: [binding] },
  { kind: 'deleteAcls', filters: [{ ...binding, patternType: 'MATCH', host: null }] },
  {
    kind: 'alterQuotas',
    entries: [{ entity, changes: [{ key: 's2', value: 3 }] }],
    isValidateOnly: true,
  },
];
