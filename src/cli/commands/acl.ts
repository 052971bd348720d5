/** `lograft acl add|list|delete`. Each prints the ACLs that it added, found or deleted. */
import { LograftError } from '../../base/errors.js';
import { createAcls, deleteAcls, listAcls } from '../../client/acl-admin.js';
import type { KafkaClient } from '../../client/client.js';
import { type AclBinding, type AclFilter, aclKey } from '../../security/acl/acl-binding.js';
import type { LocateOptions } from '../cluster/locate.js';
import { usage } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import { type AclOptions, bindingsOf, filtersOf } from '../security/acl-options.js';
import { withClient } from '../with-client.js';

type Options = LocateOptions &
  AclOptions & { readonly allMatching?: boolean; readonly dryRun?: boolean };

const COLUMNS = {
  PRINCIPAL: 'principal',
  PERMISSION: 'permissionType',
  OPERATION: 'operation',
  RESOURCE: 'resourceType',
  NAME: 'resourceName',
  PATTERN: 'patternType',
  HOST: 'host',
} as const;

export async function addCommand(output: Output, options: Options): Promise<number> {
  const bindings = bindingsOf(options);
  await withClient(options, (client) => createAcls(client, bindings));
  if (options.consumer && !options.group)
    output.note('joining a consumer group also needs --group');
  return print(output, bindings, 'added:\n');
}

export async function listCommand(output: Output, options: Options): Promise<number> {
  const filters = filtersOf(options, 'MATCH');
  return print(output, await withClient(options, (client) => findAcls(client, filters)));
}

export async function deleteCommand(output: Output, options: Options): Promise<number> {
  const filters: AclFilter[] = options.allMatching
    ? filtersOf(options, 'LITERAL')
    : bindingsOf(options, 'to delete all ACLs of a user or resource, pass --all-matching');
  if (filters.some(({ principal, resourceName }) => principal === null && resourceName === null)) {
    throw usage('--all-matching needs a user or a resource');
  }
  const act = options.dryRun ? findAcls : deleteAcls;
  const matched = await withClient(options, (client) => act(client, filters));
  if (matched.length === 0) {
    const hint = 'compare --prefixed, --deny and --host with `lograft acl list`';
    throw new LograftError('NOT_FOUND', 'no ACL matches', hint);
  }
  return print(output, matched, options.dryRun ? 'would delete:\n' : 'deleted:\n');
}

async function findAcls(client: KafkaClient, filters: readonly AclFilter[]): Promise<AclBinding[]> {
  return (await Promise.all(filters.map((filter) => listAcls(client, filter)))).flat();
}

function print(output: Output, bindings: readonly AclBinding[], heading = ''): number {
  const unique = new Map(bindings.map((binding) => [aclKey(binding), binding]));
  const sorted = [...unique].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, binding]) => binding);
  const rows = sorted.map((binding) => Object.values(COLUMNS).map((field) => binding[field]));
  output.result(sorted, heading + table(Object.keys(COLUMNS), rows));
  return EXIT.done;
}
