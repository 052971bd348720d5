/** `lograft quota set|list|delete`. Each prints the quotas that it set, found or deleted. */
import { LograftError } from '../../base/errors.js';
import { alterQuotas, listQuotas } from '../../client/quota-admin.js';
import {
  ENTITY_TYPES,
  entityKey,
  type Quota,
  type QuotaEntity,
} from '../../security/quota/quota-entity.js';
import type { LocateOptions } from '../cluster/locate.js';
import { quantity, usage } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import { withClient } from '../with-client.js';

type QuotaOptions = LocateOptions &
  Partial<Record<'user' | 'clientId' | 'ip', string>> &
  Partial<Record<'defaultUser' | 'defaultClientId' | 'defaultIp', boolean>>;

export async function setCommand(
  output: Output,
  pairs: readonly string[],
  options: QuotaOptions,
): Promise<number> {
  const entity = requireEntity(options);
  // kafka-configs.sh separates pairs with commas.
  const changes = pairs.flatMap((text) => text.split(/,(?=\w+=)/)).map(parseQuota);
  await withClient(options, (client) => alterQuotas(client, entity, changes));
  const quota = { entity, values: Object.fromEntries(changes) };
  output.result(quota, `set:\n${quotaTable([quota])}`);
  return EXIT.done;
}

export async function listCommand(output: Output, options: QuotaOptions): Promise<number> {
  const entity = entityOf(options);
  const quotas = await withClient(options, (client) => listQuotas(client, entity, false));
  quotas.sort((a, b) => (entityKey(a.entity) < entityKey(b.entity) ? -1 : 1));
  output.result(quotas, quotaTable(quotas));
  return EXIT.done;
}

export async function deleteCommand(
  output: Output,
  keys: readonly string[],
  options: QuotaOptions,
): Promise<number> {
  const entity = requireEntity(options);
  return withClient(options, async (client) => {
    const [found] = await listQuotas(client, entity, true);
    const missing = keys.find((key) => !Object.hasOwn(found?.values ?? {}, key));
    if (found === undefined || missing !== undefined) {
      const message = `no ${missing ?? 'quota'} is set for exactly this user, client id or address`;
      throw new LograftError('NOT_FOUND', message, 'see `lograft quota list`');
    }
    const deleted = Object.entries(found.values).filter(
      ([key]) => keys.length === 0 || keys.includes(key),
    );
    const changes = deleted.map(([key]) => [key, null] as const);
    await alterQuotas(client, entity, changes);
    const quota = { entity, values: Object.fromEntries(deleted) };
    output.result(quota, `deleted:\n${quotaTable([quota])}`);
    return EXIT.done;
  });
}

/** The broker checks the key. */
function parseQuota(text: string): [string, number] {
  const [, key, value = ''] = /^([^=]+)=(.*)$/.exec(text) ?? [];
  if (key === undefined)
    throw usage(`${text}: expected KEY=VALUE, such as producer_byte_rate=10MiB`);
  const parse = quantity(key, key.includes('byte') ? 'bytes' : 'count', 0);
  return [key, parse(value.replace(/\/s$/, ''))];
}

function requireEntity(options: QuotaOptions): QuotaEntity {
  const entity = entityOf(options);
  if (Object.keys(entity).length > 0) return entity;
  throw usage('expected --user, --client-id or --ip, or a default such as --default-user');
}

function entityOf(options: QuotaOptions): QuotaEntity {
  const parts = Object.entries({
    user: options.defaultUser ? null : options.user?.replace(/^User:/, ''),
    'client-id': options.defaultClientId ? null : options.clientId,
    ip: options.defaultIp ? null : options.ip,
  });
  for (const [type, name] of parts) {
    if (name !== '' && name !== '*' && name !== '<default>') continue;
    throw usage(`--${type} ${name}: expected a name`, `--default-${type} applies to all`);
  }
  return Object.fromEntries(parts.filter(([, name]) => name !== undefined));
}

function quotaTable(quotas: readonly Quota[]): string {
  const rows = quotas.flatMap(({ entity, values }) => {
    const names = ENTITY_TYPES.map((type) =>
      entity[type] === null ? '<default>' : (entity[type] ?? '-'),
    );
    return Object.entries(values).map(([key, value]) => [...names, key, String(value)]);
  });
  return table(['USER', 'CLIENT-ID', 'IP', 'QUOTA', 'VALUE'], rows);
}
