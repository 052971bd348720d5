/** The shapes of the security operations, for `message-check.ts`. Pure. */
import {
  type Check,
  isBytes,
  isFlag,
  isInteger,
  isRecord,
  isText,
  listOf,
  mapOf,
  orNull,
  shape,
} from '../base/checks.js';
import {
  ACL_OPERATIONS,
  PATTERN_TYPES,
  PERMISSION_TYPES,
  RESOURCE_TYPES,
} from '../security/acl/acl-binding.js';
import { ENTITY_TYPES } from '../security/quota/quota-entity.js';
import { SCRAM_MECHANISMS } from '../security/sasl/scram.js';
import type { SecurityOp } from './security-operations.js';

function among(names: readonly unknown[]): Check {
  return (value) => names.includes(value);
}

function keyedBy(names: readonly string[], check: Check): Check {
  return (value) =>
    isRecord(value) && Object.keys(value).every(among(names)) && mapOf(check)(value);
}

const credential = shape({
  salt: isBytes,
  iterations: isInteger,
  storedKey: isBytes,
  serverKey: isBytes,
});
const scramChange = shape({
  name: isText,
  mechanism: orNull(among(SCRAM_MECHANISMS)),
  credential: orNull(credential),
});
const secretKeyChange = shape({ name: isText, secretKey: orNull(isText) });
const userChange: Check = (value) =>
  isRecord(value) && 'secretKey' in value ? secretKeyChange(value) : scramChange(value);
const initialUser = shape({ name: isText, credentials: keyedBy(SCRAM_MECHANISMS, credential) });

const bindingFields = {
  resourceType: among(Object.keys(RESOURCE_TYPES)),
  resourceName: isText,
  patternType: among(Object.keys(PATTERN_TYPES)),
  principal: isText,
  host: isText,
  operation: among(Object.keys(ACL_OPERATIONS)),
  permissionType: among(Object.keys(PERMISSION_TYPES)),
};
const filter = shape({
  ...Object.fromEntries(Object.entries(bindingFields).map(([name, is]) => [name, orNull(is)])),
  patternType: among([null, 'MATCH', ...Object.keys(PATTERN_TYPES)]),
});

const quotaAlteration = shape({
  entity: keyedBy(ENTITY_TYPES, orNull(isText)),
  changes: listOf(shape({ key: isText, value: orNull((value) => typeof value === 'number') })),
});

export const SECURITY_OP_CHECKS: Readonly<Record<SecurityOp['kind'], Check>> = {
  alterUsers: shape({ changes: listOf(userChange) }),
  storeInitialUsers: shape({ users: listOf(initialUser) }),
  createAcls: shape({ bindings: listOf(shape(bindingFields)) }),
  deleteAcls: shape({ filters: listOf(filter) }),
  alterQuotas: shape({ entries: listOf(quotaAlteration), isValidateOnly: isFlag }),
};

export function isSecurityOp(op: { readonly kind: string }): op is SecurityOp {
  return Object.hasOwn(SECURITY_OP_CHECKS, op.kind);
}
