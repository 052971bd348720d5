/**
 * The command tree: names, options and help. It is also the source of docs/cli.md. A command's
 * module is loaded only when it runs, which keeps startup fast.
 */
import { type Command, Option } from 'commander';
import { packageVersion } from '../config/package-version.js';
import { defineBench } from './commands/bench-commands.js';
import { defineQueues } from './commands/queue-commands.js';
import { defineSecurity } from './commands/security-commands.js';
import { newCommand } from './command-line.js';
import {
  collect,
  collectHeader,
  ENCODING_OPTION,
  ISOLATION_OPTION,
  parseAcks,
  parseCodec,
  parseStartOffset,
  quantity,
  usage,
  wholeNumber,
} from './options.js';
import { type Format, Output } from './output.js';
import { addSecurityOptions, hasSecurityOptions } from './security/security-options.js';

/** Commander does not type the parsed options, so each command module declares its own type. */
type Run = (output: Output, options: never, args: readonly string[]) => Promise<number>;

const PORT_MAX = 65_535;
/** With more nodes, derived Kafka ports would collide with peer ports. */
const NODES_MAX = 99;
const POSITIONS = 'beginning, end, N, -N (before the end), a date, -2h (ago) or @ms';

const parseTimeout = quantity('--timeout', 'seconds', 1);

export const program = newCommand('lograft', 'A Raft-replicated log store that speaks Kafka')
  .option('--format <format>', 'output format: text or json', 'text')
  .option('--data <dir>', 'data directory of the cluster (default: dataDir in cluster.yml)')
  .option('--config <file>', 'cluster.yml to use (default: ./cluster.yml, else the packaged one)')
  .version(packageVersion(), '-V, --version', 'print the version')
  .configureHelp({ showGlobalOptions: true })
  .showSuggestionAfterError(true)
  .helpCommand(true);

defineCluster();
defineSetup();
defineFaults();
defineRestarts();
defineLogs();
defineTopics();
defineGroups();
defineQueues(program, { kafka: withBootstrap, action });
defineTransactions();
defineSecurity(program, { kafka: withBootstrap, action });
defineMembers();
defineRecovery();
defineClients();
defineTools();
defineBench(program, { kafka: withBootstrap, action });

function defineCluster(): void {
  withLaunch(command('up', 'start a local cluster and run until interrupted'))
    .option('--detach', 'run in the background; return once the cluster is ready')
    .action(
      action(async (output, options) => (await import('./commands/up.js')).up(output, options)),
    );
  command('down', 'stop the local cluster').action(
    action(async (output, options) => (await import('./commands/down.js')).down(output, options)),
  );
  withBootstrap(command('status', 'show nodes, partition leaders, epochs and offsets'))
    .option('--internal', 'include internal topics')
    .action(
      action(async (output, options) =>
        (await import('./commands/status.js')).status(output, options),
      ),
    );
  withBootstrap(
    command(
      'doctor',
      'diagnose problems and backlogs, suggest fixes and list recent repairs',
    ).option('--no-backlogs', 'do not measure backlogs, which can take 12 s if a consumer is late'),
  ).action(
    action(async (output, options) =>
      (await import('./commands/doctor.js')).doctor(output, options),
    ),
  );
  withLaunch(command('broker', 'run one node in the foreground'))
    .addOption(
      new Option('--id <id>', 'node id in cluster.yml')
        .env('LOGRAFT_NODE_ID')
        .argParser(wholeNumber('--id', 0, 9999)),
    )
    .addOption(
      new Option('--advertised-host <host>', "this node's advertisedHost").env(
        'LOGRAFT_ADVERTISED_HOST',
      ),
    )
    .addOption(
      new Option(
        '--advertised-listeners <name=host:port,…>',
        "this node's addresses, by listener",
      ).env('LOGRAFT_ADVERTISED_LISTENERS'),
    )
    .addOption(new Option('--resolved <file>').hideHelp())
    .option('--list-settings', 'print every setting with its default, unit and description')
    .action(
      action(async (output, options) =>
        (await import('./commands/broker.js')).broker(output, options),
      ),
    );
}

function defineSetup(): void {
  command('init', 'write the configuration, certificates and admin user of a secured cluster')
    .requiredOption('--hosts <host,…>', 'name or IP address of each node')
    .option('--dir <dir>', 'where to write the files (default: the working directory)')
    .option(
      '--base-port <port>',
      'Kafka port (default: 9092)',
      wholeNumber('--base-port', 1, PORT_MAX),
    )
    .action(
      action(async (output, options) => (await import('./commands/init.js')).init(output, options)),
    );
  command('cert', 'manage node certificates')
    .command('issue <node>')
    .description("issue or renew a node's certificate with the CA of `lograft init`")
    .option(
      '--hosts <host,…>',
      'names besides those in cluster.yml (default: keep the current ones)',
    )
    .option('--days <count>', 'validity', wholeNumber('--days', 1, 3650), 825)
    .option('--ca-key <file>', "the CA's key (default: ca.key beside cluster.yml)")
    .action(
      action(async (output, options, [node]) =>
        (await import('./commands/cert.js')).issue(output, node as string, options),
      ),
    );
}

function defineFaults(): void {
  const faults = {
    kill: 'kill a node (SIGKILL)',
    pause: 'suspend a node (SIGSTOP)',
    resume: 'resume a paused node (SIGCONT)',
  } as const;
  for (const [fault, description] of Object.entries(faults)) {
    withTarget(
      command(`${fault} <node>`, `${description}: an id, "leader" or "controller"`),
    ).action(
      action(async (output, options, [node]) =>
        (await import('./commands/signal.js')).sendFault(
          output,
          fault as keyof typeof faults,
          node as string,
          options,
        ),
      ),
    );
  }
  withTarget(command('start <node>', 'start a stopped or killed node'))
    .option('--wait-in-sync', 'wait until all replicas of the node are in sync')
    .option('--timeout <seconds>', 'how long to wait', parseTimeout, 60)
    .action(
      action(async (output, options, [node]) =>
        (await import('./commands/start.js')).start(output, node as string, options),
      ),
    );
}

function defineRestarts(): void {
  withTarget(
    command('stop <node>', 'stop a node gracefully, transferring leadership first'),
  ).action(
    action(async (output, options, [node]) =>
      (await import('./commands/restart.js')).stop(output, node as string, options),
    ),
  );
  withTarget(command('restart [node]', 'restart one node, or all nodes one at a time'))
    .option('--timeout <seconds>', 'how long to wait for each node', parseTimeout, 60)
    .action(
      action(async (output, options, [node]) =>
        (await import('./commands/restart.js')).restart(output, node, options),
      ),
    );
}

function defineLogs(): void {
  withTarget(
    withBootstrap(
      command('log-level [node] [level]', 'show or change the log level of running nodes'),
    ),
  )
    .addHelpText('after', '\nnode: an id, "leader", "controller" or "all"; levels: trace to error')
    .action(
      action(async (output, options, args) =>
        (await import('./commands/log-level.js')).logLevel(output, args, options),
      ),
    );
}

function defineTopics(): void {
  const topic = program
    .command('topic')
    .description('create, list, describe, alter, move, trim, delete topics');
  const partitions = [
    '-p, --partitions <count>',
    'number of partitions',
    wholeNumber('-p', 1),
  ] as const;
  const config = [
    '-c, --topic-config <key=value>',
    'set a topic config; repeatable',
    collect,
  ] as const;
  withBootstrap(topic.command('create <topic>').description('create a topic'))
    .option(...partitions)
    .option('-r, --replicas <count>', 'replication factor', wholeNumber('-r', 1, 99))
    .option(...config)
    .action(
      action(async (output, options, [name]) =>
        (await import('./commands/topic.js')).createCommand(output, name as string, options),
      ),
    );
  withBootstrap(topic.command('list').description('list topics'))
    .option('--internal', 'include internal topics')
    .action(
      action(async (output, options) =>
        (await import('./commands/topic.js')).listCommand(output, options),
      ),
    );
  withBootstrap(
    topic.command('describe <topic>').description('show configs, leaders and offsets'),
  ).action(
    action(async (output, options, [name]) =>
      (await import('./commands/topic.js')).describeCommand(output, name as string, options),
    ),
  );
  withBootstrap(topic.command('alter <topic>').description('change configs or add partitions'))
    .option('-p, --partitions <count>', 'increase the number of partitions', wholeNumber('-p', 1))
    .option(...config)
    .option('--unset <key>', 'reset a config to its default; repeatable', collect)
    .action(
      action(async (output, options, [name]) =>
        (await import('./commands/topic.js')).alterCommand(output, name as string, options),
      ),
    );
  defineTopicMaintenance(topic);
}

function defineTopicMaintenance(topic: Command): void {
  withBootstrap(
    topic.command('move <topic>').description('reassign replicas while the topic stays online'),
  )
    .option('--to <ids>', 'target nodes, one per replica, such as 1,2,3')
    .option('--partition <number>', 'this partition only', wholeNumber('--partition', 0))
    .option('--cancel', 'cancel the reassignment and restore the original replicas')
    .option('--no-wait', 'return once the change is accepted, without waiting for completion')
    .action(
      action(async (output, options, [name]) =>
        (await import('./commands/topic-move.js')).moveCommand(output, name as string, options),
      ),
    );
  withBootstrap(topic.command('trim <topic>').description('permanently delete the oldest records'))
    .addOption(
      new Option('--before <where>', 'end, N, -N (all but the last N), a date, -7d (ago) or @ms')
        .argParser((text) => parseStartOffset(text, '--before'))
        .makeOptionMandatory(),
    )
    .option('-p, --partition <number>', 'this partition only', wholeNumber('-p', 0))
    .action(
      action(async (output, options, [name]) =>
        (await import('./commands/topic-trim.js')).trimCommand(output, name as string, options),
      ),
    );
  withBootstrap(
    topic.command('delete <topic>').description('delete a topic and its records'),
  ).action(
    action(async (output, options, [name]) =>
      (await import('./commands/topic.js')).deleteCommand(output, name as string, options),
    ),
  );
}

function defineGroups(): void {
  const group = program
    .command('group')
    .description('list, describe, seek, delete consumer groups');
  withBootstrap(group.command('list').description('list consumer groups')).action(
    action(async (output, options) =>
      (await import('./commands/group.js')).listGroups(output, options),
    ),
  );
  withBootstrap(
    group.command('describe <group>').description('show members, committed offsets and lag'),
  ).action(
    action(async (output, options, [name]) =>
      (await import('./commands/group.js')).describeGroup(output, name as string, options),
    ),
  );
  withBootstrap(group.command('seek <group> [topics...]'))
    .description('set the offsets of an empty group (default: in all topics that it has read)')
    .requiredOption('--to <where>', POSITIONS, (text) => parseStartOffset(text, '--to'))
    .option('-p, --partition <number>', 'this partition only', wholeNumber('-p', 0))
    .option('--dry-run', 'show the new offsets without committing them')
    .action(
      action(async (output, options, [name, ...topics]) =>
        (await import('./commands/group-seek.js')).seekGroup(
          output,
          name as string,
          topics,
          options,
        ),
      ),
    );
  withBootstrap(
    group.command('delete <group>').description('delete an empty group and its offsets'),
  ).action(
    action(async (output, options, [name]) =>
      (await import('./commands/group.js')).deleteGroup(output, name as string, options),
    ),
  );
}

function defineTransactions(): void {
  const txn = program.command('txn').description('list, describe, abort transactions');
  withBootstrap(txn.command('list').description('list transactional ids'))
    .option('--topic <topic>', 'list the open and hanging transactions of this topic instead')
    .option('-p, --partition <number>', 'this partition only', wholeNumber('-p', 0))
    .action(
      action(async (output, options) =>
        (await import('./commands/txn.js')).listCommand(output, options),
      ),
    );
  withBootstrap(txn.command('describe <id>'))
    .description('show the state, producer and partitions of a transactional id')
    .action(
      action(async (output, options, [id]) =>
        (await import('./commands/txn.js')).describeCommand(output, id as string, options),
      ),
    );
  withBootstrap(txn.command('abort [id]'))
    .description('abort the transaction of an id and fence its producer, or abort a hanging one')
    .option('--topic <topic>', 'topic of a hanging transaction')
    .option('-p, --partition <number>', 'its partition', wholeNumber('-p', 0))
    .option(
      '--start-offset <offset>',
      'its first offset',
      wholeNumber('--start-offset', 0, Number.MAX_SAFE_INTEGER),
    )
    .action(
      action(async (output, options, [id]) =>
        (await import('./commands/txn.js')).abortCommand(output, id, options),
      ),
    );
}

function defineMembers(): void {
  const node = program.command('node').description('manage cluster membership');
  node
    .command('add')
    .description('add a node to a cluster started by `lograft up`')
    .action(
      action(async (output, options) =>
        (await import('./commands/node-add.js')).add(output, options),
      ),
    );
  withBootstrap(node.command('replace <node>'))
    .description('admit a node that restarted with an empty disk')
    .option('--no-wait', 'return once the change is accepted, without waiting for completion')
    .action(
      action(async (output, options, [id]) =>
        (await import('./commands/node-replace.js')).replaceCommand(output, id as string, options),
      ),
    );
  withBootstrap(
    node.command('drain <node>').description('move all replicas of a node to others'),
  ).action(
    action(async (output, options, [id]) =>
      (await import('./commands/node-drain.js')).drainCommand(output, id as string, options),
    ),
  );
  addSecurityOptions(node.command('remove <node>'))
    .description('permanently remove the node with the highest id, after draining it')
    .action(
      action(async (output, options, [id]) =>
        (await import('./commands/node-remove.js')).removeCommand(output, id as string, options),
      ),
    );
  withBootstrap(node.command('quorum <ids>'))
    .description('set the voters of the metadata quorum, usually three or five, such as 1,2,3')
    .action(
      action(async (output, options, [ids]) =>
        (await import('./commands/node-quorum.js')).quorumCommand(output, ids as string, options),
      ),
    );
}

function defineRecovery(): void {
  const cluster = program
    .command('cluster')
    .description('recover from the loss of a majority of nodes');
  withBootstrap(cluster.command('recover'))
    .description('continue without permanently lost nodes, losing records that only they held')
    .requiredOption('--lost <ids>', 'nodes whose disks are gone, such as 2,3')
    .option('--accept-loss', 'perform the recovery; without it, only report what would be lost')
    .action(
      action(async (output, options) =>
        (await import('./commands/recover.js')).recover(output, options),
      ),
    );
}

function defineClients(): void {
  withBootstrap(command('produce <topic>', 'write each line of standard input as a record'))
    .option('-p, --partition <number>', 'write to this partition only', wholeNumber('-p', 0))
    .option('-K, --key-delimiter <text>', 'split each line into key and value at this text')
    .option('-H, --header <name=value>', 'add a header to every record; repeatable', collectHeader)
    .option('-Z, --tombstones', 'send empty values as null')
    .option('-z, --compression <codec>', 'none, gzip, snappy, lz4 or zstd', parseCodec)
    .option(...ENCODING_OPTION)
    .addOption(
      new Option('--acks <acks>', 'required acknowledgements: all, 1 or 0')
        .argParser(parseAcks)
        .default(-1, 'all'),
    )
    .option('--timeout <seconds>', 'delivery timeout of a batch', parseTimeout, 30)
    .action(
      action(async (output, options, [topic]) =>
        (await import('./commands/produce.js')).produce(output, topic as string, options),
      ),
    );
  withBootstrap(command('consume <topic>', 'print records'))
    .addOption(
      new Option('-o, --offset <where>', POSITIONS)
        .argParser((text) => parseStartOffset(text))
        .default({ kind: 'earliest' }, 'beginning'),
    )
    .option('-p, --partition <number>', 'this partition only', wholeNumber('-p', 0))
    .option('-g, --group <group>', 'join this consumer group and start at its committed offsets')
    .option('-n, --number <count>', 'exit after this many records', wholeNumber('-n', 1))
    .option('-e, --exit', 'exit at the end offsets that the partitions had at startup')
    .option(...ISOLATION_OPTION)
    .option('-Z, --tombstones', 'print null keys and values as NULL instead of as empty')
    .option('-f <format>', "record format, with kcat's placeholders (default: %v\\n)")
    .action(
      action(async (output, options, [topic]) =>
        (await import('./commands/consume.js')).consume(output, topic as string, options),
      ),
    );
}

function defineTools(): void {
  const log = program.command('log').description('inspect segment files');
  log
    .command('verify <path>')
    .description('check every batch of a segment file or of a partition')
    .action(
      action(async (output, _, [path]) =>
        (await import('./commands/log.js')).verifyLog(output, path as string),
      ),
    );
  log
    .command('dump <path>')
    .description('print every batch of a segment file or of a partition')
    .option('--records', 'also print the records')
    .action(
      action(async (output, options, [path]) =>
        (await import('./commands/log.js')).dumpLog(output, path as string, options),
      ),
    );
  command('demo', 'run a failover demo: write records, kill leaders, verify every record')
    .option('--seed <number>', 'seed for choosing partitions', wholeNumber('--seed', 0), 1)
    .option('--rounds <count>', 'number of faults to inject', wholeNumber('--rounds', 1, 50), 4)
    .addOption(new Option('--break-promise').hideHelp())
    .action(action(async (output, options) => (await import('./demo.js')).demo(output, options)));
  command('version', 'print the versions of lograft and Node.js').action(
    action(async (output) => (await import('./commands/version.js')).version(output)),
  );
}

function command(nameAndArguments: string, description: string): Command {
  return program.command(nameAndArguments).description(description);
}

/** Adds `--bootstrap` and the security options to a command that needs only the Kafka protocol. */
function withBootstrap(target: Command): Command {
  return addSecurityOptions(target)
    .option(
      '-b, --bootstrap <host:port,…>',
      'connect to these brokers instead of the local cluster',
    )
    .option('--bootstrap-server <host:port,…>', 'alias of --bootstrap')
    .on('option:bootstrap-server', (text) => target.setOptionValue('bootstrap', text));
}

function withTarget(target: Command): Command {
  return addSecurityOptions(target)
    .option('--topic <topic>', 'topic that "leader" refers to')
    .option(
      '--partition <number>',
      'partition that "leader" refers to',
      wholeNumber('--partition', 0),
      0,
    );
}

function withLaunch(target: Command): Command {
  return target
    .option('--nodes <count>', 'number of nodes', wholeNumber('--nodes', 1, NODES_MAX))
    .option('--base-port <port>', 'first Kafka port', wholeNumber('--base-port', 1, PORT_MAX))
    .option('--set <key=value>', 'override a setting; repeatable', collect)
    .addOption(new Option('--insecure', 'allow non-loopback ports without authentication'));
}

/** commander calls back with the arguments, the command's own options and the command. */
function action(run: Run) {
  return async (...given: unknown[]): Promise<void> => {
    const self = given.at(-1) as Command;
    let options = self.optsWithGlobals();
    const output = new Output(parseFormat(String(options['format'])));
    if (hasSecurityOptions(self)) {
      const { prepareSecurity } = await import('./security/prepare-security.js');
      const protocol = self.options.some(({ long }) => long === '--url') ? 'http' : 'kafka';
      options = await prepareSecurity(options, protocol, (text) => output.warn(text));
    }
    process.exitCode = await run(output, options as never, self.args);
  };
}

function parseFormat(text: string): Format {
  const format = text.toLowerCase();
  if (format === 'text' || format === 'json') return format;
  throw usage(`--format ${text}: expected text or json`);
}
