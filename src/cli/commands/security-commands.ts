/** Options and help of `lograft user`, `acl` and `quota`. Implementations are loaded on demand. */
import { type Command, Option } from 'commander';
import { collect, wholeNumber } from '../options.js';
import type { Shared } from './bench-commands.js';

export function defineSecurity(program: Command, shared: Shared): void {
  defineUsers(program.command('user').description('create, list, alter, delete users'), shared);
  defineAcls(program.command('acl').description('add, list, delete access control rules'), shared);
  defineQuotas(program.command('quota').description('set, list, delete client quotas'), shared);
}

function defineUsers(user: Command, { kafka, action }: Shared): void {
  const load = () => import('./user.js');
  withSecretKey(withPassword(kafka(user.command('create <name>'))))
    .description('create a user for SCRAM, PLAIN, HTTP Basic and, with a secret key, RocketMQ')
    .option('--mechanism <name>', 'only SCRAM-SHA-256 or SCRAM-SHA-512 (default: both)')
    .addOption(
      new Option(
        '--no-password',
        'only a secret key, which is then prompted for by default',
      ).conflicts(['passwordFile', 'iterations', 'mechanism']),
    )
    .action(
      action(async (output, options, [name]) =>
        (await load()).createCommand(output, name as string, options),
      ),
    );
  kafka(user.command('list'))
    .description('list users')
    .action(action(async (output, options) => (await load()).listCommand(output, options)));
  withPassword(kafka(user.command('alter <name>')))
    .description('change the password of a user')
    .action(
      action(async (output, options, [name]) =>
        (await load()).alterCommand(output, name as string, options),
      ),
    );
  withSecretKey(kafka(user.command('set-key <name>')))
    .description("set a user's secret key for RocketMQ clients, by default from a prompt")
    .action(
      action(async (output, options, [name]) =>
        (await load()).setKeyCommand(output, name as string, options),
      ),
    );
  kafka(user.command('delete-key <name>'))
    .description("delete a user's secret key")
    .action(
      action(async (output, options, [name]) =>
        (await load()).deleteKeyCommand(output, name as string, options),
      ),
    );
  kafka(user.command('delete <name>'))
    .description('delete a user, keeping its ACLs and quotas')
    .action(
      action(async (output, options, [name]) =>
        (await load()).deleteCommand(output, name as string, options),
      ),
    );
}

function withPassword(command: Command): Command {
  return command
    .option('--password-file <file>', 'the new password; - is standard input (default: a prompt)')
    .option(
      '--iterations <count>',
      'hash iterations, 4096 to 16384',
      wholeNumber('--iterations', 1),
    );
}

function withSecretKey(command: Command): Command {
  const generate = new Option('--generate-secret-key', 'generate a secret key, and print it once');
  return command
    .option('--secret-key-file <file>', 'an existing secret key; - is standard input')
    .addOption(generate.conflicts('secretKeyFile'));
}

function defineAcls(acl: Command, { kafka, action }: Shared): void {
  const load = () => import('./acl.js');
  withRoles(withAclFields(kafka(acl.command('add'))))
    .description('allow or deny operations on resources')
    .action(action(async (output, options) => (await load()).addCommand(output, options)));
  withAclFields(kafka(acl.command('list')))
    .description('list ACLs, including the prefixes and wildcards that cover a given resource')
    .action(action(async (output, options) => (await load()).listCommand(output, options)));
  withRoles(withAclFields(kafka(acl.command('delete'))))
    .description('delete the ACLs that `acl add` creates with the same options')
    .addOption(
      new Option('--all-matching', 'let omitted options match anything, also deny rules').conflicts(
        ['producer', 'consumer'],
      ),
    )
    .option('--dry-run', 'show the ACLs without deleting them')
    .action(action(async (output, options) => (await load()).deleteCommand(output, options)));
}

function withAclFields(command: Command): Command {
  return command
    .option('--user <name>', 'user, or * for all; repeatable', collect)
    .option('--principal <User:name>', "the same in Kafka's notation; repeatable", collect)
    .option('--topic <name>', 'topic, or * for all; repeatable', collect)
    .option('--group <name>', 'consumer group, or * for all; repeatable', collect)
    .option('--transactional-id <id>', 'transactional id, or * for all; repeatable', collect)
    .option('--cluster', 'the cluster itself')
    .option('--prefixed', 'the resource names are prefixes')
    .option(
      '--operation <names>',
      'such as read,write,describe-configs or all; repeatable',
      collect,
    )
    .option('--host <address>', 'IP address of the client; repeatable', collect)
    .option('--deny', 'deny instead of allow');
}

function withRoles(command: Command): Command {
  const role = (flag: string, text: string) =>
    new Option(flag, text).conflicts(['operation', 'deny', 'cluster']);
  return command
    .addOption(role('--producer', 'write, describe and create topics; use transactional ids'))
    .addOption(role('--consumer', 'read and describe topics; read groups'));
}

function defineQuotas(quota: Command, { kafka, action }: Shared): void {
  const load = () => import('./quota.js');
  withEntity(kafka(quota.command('set <key=value...>')))
    .description(
      'set producer_byte_rate, consumer_byte_rate, max_connections or connection_creation_rate',
    )
    .action(
      action(async (output, options, pairs) => (await load()).setCommand(output, pairs, options)),
    );
  withEntity(kafka(quota.command('list')))
    .description('list quotas')
    .action(action(async (output, options) => (await load()).listCommand(output, options)));
  withEntity(kafka(quota.command('delete [keys...]')))
    .description('delete some or all quotas of one user, client id or address')
    .action(
      action(async (output, options, keys) => (await load()).deleteCommand(output, keys, options)),
    );
}

function withEntity(command: Command): Command {
  const nouns = { user: 'user', 'client-id': 'client id', ip: 'IP address' };
  for (const [type, noun] of Object.entries(nouns)) {
    const named = new Option(`--${type} <name>`, `this ${noun}`);
    const fallback = new Option(`--default-${type}`, `each ${noun} without a quota of its own`);
    command.addOption(named).addOption(fallback.conflicts(named.attributeName()));
  }
  return command;
}
