/** Options and help of `lograft queue`, `message` and `import`. Implementations load on demand. */
import { type Command, Option } from 'commander';
import {
  collect,
  collectHeader,
  duration,
  ENCODING_OPTION,
  quantity,
  wholeNumber,
} from '../options.js';
import type { Output } from '../output.js';
import type { Shared } from './bench-commands.js';

type Run = (output: Output, options: never, ...args: string[]) => Promise<number>;
type Define = (syntax: string, description: string, load: () => Promise<Run>) => Command;

const SUBSCRIPTION_FLAGS = '-s, --subscription <name>';
const SUBSCRIPTION = [SUBSCRIPTION_FLAGS, "subscription (default: the queue's own)"] as const;
const SETTING = [
  '-c, --queue-config <key=value>',
  'a subscription setting or topic config, such as retry.delays=5s,1m; repeatable',
  collect,
] as const;
const PARTITION = [
  '-p, --partition <number>',
  'partition of the offset, if there are several',
  wholeNumber('-p', 0),
] as const;
const LIMIT = [
  '-n, --number <count>',
  'at most this many',
  wholeNumber('-n', 1, 1_000),
  10,
] as const;
const IMPORT_TIMEOUT_S = 600;
const POSITIONS = 'beginning, end, a date, -2h (ago) or @ms';

const manage = () => import('../queue/manage.js');
const describe = () => import('../queue/describe.js');
const browse = () => import('../queue/browse.js');
const operate = () => import('../queue/operate.js');

export function defineQueues(program: Command, shared: Shared): void {
  const queue = group(program.command('queue').description('manage queues, send, receive'), shared);
  defineManagement(queue);
  defineMessaging(queue);
  defineOperations(queue);
  const message = group(program.command('message').description('find and trace messages'), shared);
  message(
    'find <topic>',
    'locate messages, with their state in each subscription and group',
    async () => (await browse()).find,
  )
    .option('-k, --key <key>', 'the messages with this key')
    .option('--id <id>', 'the messages with this id')
    .option(...LIMIT);
  message(
    'trace <topic>',
    'show each delivery, retry, ack and dead-lettering of the newest matching messages',
    async () => (await import('../queue/trace.js')).trace,
  )
    .option('-k, --key <key>', 'the messages with this key')
    .option('--id <id>', 'the messages with this id')
    .option('--offset <offset>', 'the message at this offset', wholeNumber('--offset', 0))
    .option(
      '-p, --partition <number>',
      'partition of the offset (default: 0)',
      wholeNumber('-p', 0),
    )
    .option('-n, --number <count>', 'at most this many', wholeNumber('-n', 1, 100), 10);
  const imports = program.command('import').description("import another broker's definitions");
  const source = group(imports, shared, IMPORT_TIMEOUT_S);
  source(
    'rabbitmq <file>',
    'merge a definitions.json (- for stdin) into the cluster, and name what it cannot carry over',
    async () => (await import('../queue/import-rabbitmq.js')).importRabbitmq,
  )
    .option('--dry-run', 'report what would change, and change nothing')
    .option('--vhost <name>', 'target for the export of a single vhost (default: its own, or /)');
}

function group(parent: Command, { kafka, action }: Shared, timeoutS = 30): Define {
  return (syntax, description, load) =>
    kafka(parent.command(syntax))
      .description(description)
      .option('--url <http://host:port,…>', 'HTTP or HTTPS listeners (default: all nodes)')
      .option(
        '--timeout <seconds>',
        'time limit of a request',
        quantity('--timeout', 'seconds', 1, 86_400),
        timeoutS,
      )
      .action(action(async (output, options, args) => (await load())(output, options, ...args)));
}

function defineManagement(queue: Define): void {
  queue('create <queue>', 'create a queue or a subscription', async () => (await manage()).create)
    .option('-p, --partitions <count>', 'number of partitions (default: 1)', wholeNumber('-p', 1))
    .option('-r, --replicas <count>', 'replication factor', wholeNumber('-r', 1, 99))
    .option(...SETTING)
    .addOption(
      new Option(
        SUBSCRIPTION_FLAGS,
        'add this subscription to an existing queue or topic',
      ).conflicts(['partitions', 'replicas']),
    )
    .option('--from <where>', `where it starts: ${POSITIONS} (default: beginning)`)
    .option('--if-not-exists', 'leave an existing one as it is');
  queue('list', 'list queues and subscriptions', async () => (await describe()).list);
  queue(
    'describe <queue>',
    'show message counts and settings',
    async () => (await describe()).describe,
  ).option(SUBSCRIPTION_FLAGS, 'this subscription only');
  queue('alter <queue>', 'change settings', async () => (await manage()).alter)
    .option(...SUBSCRIPTION)
    .option(...SETTING)
    .option('--unset <key>', 'reset a setting to its default; repeatable', collect);
  queue(
    'delete <queue>',
    'delete a queue and its messages',
    async () => (await manage()).remove,
  ).option(SUBSCRIPTION_FLAGS, 'delete only this subscription');
}

function defineMessaging(queue: Define): void {
  queue(
    'send <queue> [value]',
    'send a value, a file, or each line of standard input',
    async () => (await import('../queue/send.js')).send,
  )
    .addOption(
      new Option(
        '--file <file>',
        'send its exact bytes as one message; - is standard input',
      ).conflicts(['keyDelimiter', 'encoding']),
    )
    .addOption(new Option('-k, --key <key>', 'key of every message').conflicts('keyDelimiter'))
    .option('-K, --key-delimiter <text>', 'split each line into key and value at this text')
    .option('-H, --header <name=value>', 'add a header to every message; repeatable', collectHeader)
    .option('-p, --partition <number>', 'send to this partition only', wholeNumber('-p', 0))
    .option('--delay <duration>', 'deliver after this time, such as 30m', duration('--delay'))
    .addOption(new Option('--deliver-at <time>', 'deliver at a date or @ms').conflicts('delay'))
    .option('--ttl <duration>', 'expire this long after being due', duration('--ttl'))
    .option(
      '--priority <number>',
      '0 to 255; the highest goes first',
      wholeNumber('--priority', 0, 255),
    )
    .option('--tag <tag>', 'tag for filters')
    .option('--id <id>', 'id of a single message, for lookup and deduplication (default: random)')
    .option(...ENCODING_OPTION);
  queue(
    'receive <queue>',
    'print messages, and acknowledge them once they are written',
    async () => (await import('../queue/receive.js')).receive,
  )
    .option(...SUBSCRIPTION)
    .option('-n, --number <count>', 'exit after this many messages', wholeNumber('-n', 1))
    .addOption(new Option('-e, --exit', 'exit when no message is available').conflicts('wait'))
    .option('--wait <duration>', 'exit after this long without a message', duration('--wait'))
    .addOption(
      new Option('--settle <how>', 'what follows printing; except with ack, -n defaults to 1')
        .choices(['ack', 'release', 'reject', 'none'])
        .default('ack'),
    )
    .option('--reason <text>', 'why they are released or rejected')
    .option('--lease <duration>', 'lease time (default: lease.ms)', duration('--lease'))
    .option('-f <format>', 'message format, as for consume (default: %v\\n)');
  queue('peek <queue>', 'list messages without leasing them', async () => (await browse()).peek)
    .option(...SUBSCRIPTION)
    .option(
      '--state <state>',
      'available, scheduled, leased, retrying or dead-lettering',
      'available',
    )
    .option(...LIMIT)
    .option('-f <format>', 'message format, as for consume (default: a table)');
}

function defineOperations(queue: Define): void {
  queue(
    'cancel <queue> <offset>',
    'drop one message that is not leased',
    async () => (await operate()).cancel,
  )
    .option(...SUBSCRIPTION)
    .option(...PARTITION);
  queue(
    'redrive <queue>',
    'move the messages of a dead-letter queue back to their origins',
    async () => (await operate()).redrive,
  )
    .option(...SUBSCRIPTION)
    .option('-n, --number <count>', 'at most this many', wholeNumber('-n', 1))
    .option('--to <topic>', 'move them to this queue or topic instead');
  for (const [name, description] of [
    ['purge', 'drop all messages that are not leased'],
    ['pause', 'stop delivery; sends continue'],
    ['resume', 'restart delivery'],
  ] as const) {
    queue(`${name} <queue>`, description, async () => (await operate())[name]).option(
      ...SUBSCRIPTION,
    );
  }
  queue('seek <queue>', 'rewind, or skip messages', async () => (await operate()).seek)
    .option(...SUBSCRIPTION)
    .requiredOption('--to <where>', `an offset, ${POSITIONS}`)
    .option(...PARTITION);
}
