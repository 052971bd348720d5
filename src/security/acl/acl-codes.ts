/** Converts ACL bindings and filters to and from the fields of Kafka's ACL messages. Pure. */
import {
  ACL_OPERATIONS,
  type AclBinding,
  type AclFilter,
  PATTERN_TYPES,
  PERMISSION_TYPES,
  RESOURCE_TYPES,
} from './acl-binding.js';

type Coded = 'resourceType' | 'patternType' | 'operation' | 'permissionType';
type WireBinding = Omit<AclBinding, Coded> & Readonly<Record<Coded, number>>;

type WireFilter = {
  readonly resourceTypeFilter: number;
  readonly resourceNameFilter: string | null;
  readonly patternTypeFilter: number;
  readonly principalFilter: string | null;
  readonly hostFilter: string | null;
  readonly operation: number;
  readonly permissionType: number;
};

const ANY = 1;
const PATTERN_FILTERS = { ...PATTERN_TYPES, MATCH: 2 };

export function encodeBinding(binding: AclBinding): WireBinding {
  return {
    ...binding,
    resourceType: RESOURCE_TYPES[binding.resourceType],
    patternType: PATTERN_TYPES[binding.patternType],
    operation: ACL_OPERATIONS[binding.operation],
    permissionType: PERMISSION_TYPES[binding.permissionType],
  };
}

/** Null if a code is unknown, or valid only in a filter. */
export function decodeBinding(wire: WireBinding): AclBinding | null {
  const { resourceName, principal, host } = wire;
  const resourceType = nameOf(RESOURCE_TYPES, wire.resourceType);
  const patternType = nameOf(PATTERN_TYPES, wire.patternType);
  const operation = nameOf(ACL_OPERATIONS, wire.operation);
  const permissionType = nameOf(PERMISSION_TYPES, wire.permissionType);
  if (!resourceType || !patternType || !operation || !permissionType) return null;
  return { resourceType, resourceName, patternType, principal, host, operation, permissionType };
}

export function encodeFilter(filter: AclFilter): WireFilter {
  const { resourceType, patternType, operation, permissionType } = filter;
  return {
    resourceTypeFilter: resourceType === null ? ANY : RESOURCE_TYPES[resourceType],
    resourceNameFilter: filter.resourceName,
    patternTypeFilter: patternType === null ? ANY : PATTERN_FILTERS[patternType],
    principalFilter: filter.principal,
    hostFilter: filter.host,
    operation: operation === null ? ANY : ACL_OPERATIONS[operation],
    permissionType: permissionType === null ? ANY : PERMISSION_TYPES[permissionType],
  };
}

/** Null if a code is unknown. */
export function decodeFilter(wire: WireFilter): AclFilter | null {
  const filter = {
    resourceType: nameOf(RESOURCE_TYPES, wire.resourceTypeFilter),
    resourceName: wire.resourceNameFilter,
    patternType: nameOf(PATTERN_FILTERS, wire.patternTypeFilter),
    principal: wire.principalFilter,
    host: wire.hostFilter,
    operation: nameOf(ACL_OPERATIONS, wire.operation),
    permissionType: nameOf(PERMISSION_TYPES, wire.permissionType),
  };
  return Object.values(filter).includes(undefined) ? null : (filter as AclFilter);
}

/** Null for ANY, and undefined for an unknown code. */
function nameOf<Name extends string>(codes: Readonly<Record<Name, number>>, code: number) {
  return code === ANY ? null : (Object.keys(codes) as Name[]).find((name) => codes[name] === code);
}
