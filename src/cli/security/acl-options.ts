/** Turns the options of `lograft acl` into bindings or filters. Throws LograftError USAGE. Pure. */
import {
  ACL_OPERATIONS,
  type AclBinding,
  type AclFilter,
  type AclOperation,
  CLUSTER_RESOURCE,
} from '../../security/acl/acl-binding.js';
import {
  canMatch,
  type GrantableResource,
  operationsOf,
  ROLE_OPERATIONS,
} from '../../security/acl/acl-roles.js';
import { usage } from '../options.js';

type Repeatable =
  | 'user'
  | 'principal'
  | 'topic'
  | 'group'
  | 'transactionalId'
  | 'operation'
  | 'host';
type Switch = 'cluster' | 'prefixed' | 'deny' | 'producer' | 'consumer';
export type AclOptions = Readonly<
  Partial<Record<Repeatable, readonly string[]> & Record<Switch, boolean>>
>;

type Resource = Pick<AclBinding, 'resourceName' | 'patternType'> & {
  readonly resourceType: GrantableResource;
};

/** One binding for each combination. `hint` is shown if a part is missing. */
export function bindingsOf(options: AclOptions, hint?: string): AclBinding[] {
  const principals = principalsOf(options);
  const resources = resourcesOf(options);
  const hasRole = options.producer || options.consumer;
  if (principals.length === 0) throw usage('expected --user or --principal', hint);
  if (hasRole && !options.topic) throw usage('--producer and --consumer need --topic');
  if (resources.length === 0)
    throw usage('expected --topic, --group, --transactional-id or --cluster', hint);
  if (!hasRole && !options.operation)
    throw usage('expected --operation, --producer or --consumer', hint);
  const permissionType = options.deny ? 'DENY' : 'ALLOW';
  return resources.flatMap((resource) => {
    checkPattern(resource);
    return operationsOn(resource, options).flatMap((operation) =>
      principals.flatMap((principal) =>
        (options.host ?? ['*']).map(
          (host): AclBinding => ({ ...resource, principal, host, operation, permissionType }),
        ),
      ),
    );
  });
}

/** Omitted options match anything. `matching` is how names match without `--prefixed`. */
export function filtersOf(options: AclOptions, matching: 'LITERAL' | 'MATCH'): AclFilter[] {
  const orAny = <T>(values: readonly T[] = []): readonly (T | null)[] =>
    values.length > 0 ? values : [null];
  return orAny(resourcesOf(options)).flatMap((resource) => {
    const isPrefixed = options.prefixed && resource?.resourceType !== 'CLUSTER';
    const common = {
      resourceType: resource?.resourceType ?? null,
      resourceName: resource?.resourceName ?? null,
      patternType: isPrefixed ? 'PREFIXED' : resource && matching,
      permissionType: options.deny ? 'DENY' : null,
    } as const;
    return orAny(namedOperations(options)).flatMap((operation) =>
      orAny(principalsOf(options)).flatMap((principal) =>
        orAny(options.host).map((host) => ({ ...common, principal, host, operation })),
      ),
    );
  });
}

function principalsOf({ user = [], principal = [] }: AclOptions): string[] {
  const invalid = principal.find((text) => !/^User:./s.test(text));
  if (invalid !== undefined) throw usage(`--principal ${invalid}: expected User:NAME`);
  if (user.includes('')) throw usage('--user: the name is empty');
  return [...user.map((name) => `User:${name.replace(/^User:/, '')}`), ...principal];
}

function resourcesOf(options: AclOptions): Resource[] {
  const named = (resourceType: Resource['resourceType'], names: readonly string[] = []) =>
    names.map((resourceName): Resource => {
      if (resourceName === '') throw usage(`--${spelled(resourceType)}: the name is empty`);
      const isPrefixed = options.prefixed && resourceType !== 'CLUSTER';
      return { resourceType, resourceName, patternType: isPrefixed ? 'PREFIXED' : 'LITERAL' };
    });
  return [
    ...named('TOPIC', options.topic),
    ...named('GROUP', options.group),
    ...named('TRANSACTIONAL_ID', options.transactionalId),
    ...named('CLUSTER', options.cluster ? [CLUSTER_RESOURCE] : []),
  ];
}

function checkPattern(resource: Resource): void {
  if (canMatch(resource)) return;
  const { resourceType, resourceName: name } = resource;
  throw usage(
    `--${spelled(resourceType)} ${name}: expected one name, or * alone`,
    'repeat the option for several names; for a prefix, leave out the * and pass --prefixed',
  );
}

function operationsOn({ resourceType }: Resource, options: AclOptions): AclOperation[] {
  const { producer, consumer } = ROLE_OPERATIONS[resourceType];
  const valid = operationsOf(resourceType);
  const option = `--${spelled(resourceType)}`;
  const operations = new Set([
    ...namedOperations(options),
    ...(options.producer ? producer : []),
    ...(options.consumer ? consumer : []),
  ]);
  if (operations.size === 0) {
    throw usage(`${option} does not apply to --${options.producer ? 'producer' : 'consumer'}`);
  }
  const invalid = [...operations].find((operation) => !valid.includes(operation));
  if (invalid === undefined) return [...operations];
  throw usage(`--operation ${spelled(invalid)}: ${option} has ${valid.map(spelled).join(', ')}`);
}

/** Accepts describe-configs, DESCRIBE_CONFIGS and DescribeConfigs. */
function namedOperations({ operation = [] }: AclOptions): AclOperation[] {
  const all = Object.keys(ACL_OPERATIONS) as AclOperation[];
  const letters = (text: string) => text.replaceAll(/[\s_-]/g, '').toUpperCase();
  return operation
    .flatMap((list) => list.split(','))
    .map((text) => {
      const found = all.find((name) => letters(name) === letters(text));
      if (found !== undefined) return found;
      throw usage(`--operation ${text}: expected one of ${all.map(spelled).join(', ')}`);
    });
}

function spelled(name: string): string {
  return name.toLowerCase().replaceAll('_', '-');
}
