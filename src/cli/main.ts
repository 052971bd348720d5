#!/usr/bin/env node
/**
 * Entry of every command: names, options and help. A command's module is loaded only when it runs,
 * so that `--help` costs nothing. The one place that turns errors into exit codes.
 */
import { type Command, Option } from 'commander';
import { packageVersion } from '../config/package-version.js';
import { defineBench } from './commands/bench-commands.js';
import { endWith, newCommand } from './command-line.js';
import {
  collect,
  collectHeader,
  parseAcks,
  parseCodec,
  parseStartOffset,
  quantity,
  usage,
  wholeNumber,
} from './options.js';
import { EXIT, type Format, Output } from './output.js';

/**
 * `options` holds what the definition of the command below says, with `parse` functions applied;
 * commander does not know its type, so each module declares the one it reads.
 */
type Run = (output: Output, options: never, args: readonly string[]) => Promise<number>;

const PORT_MAX = 65_535;
/** Beyond this node ids would meet the ports of the peers. */
const NODES_MAX = 99;
const POSITIONS = 'beginning, end, N, -N (before the end), a date, -2h (ago) or @ms';

const parseTimeout = quantity('--timeout', 'seconds', 1);

const program = newCommand('lograft', 'A Raft-replicated log store that speaks Kafka')
  .option('--format <format>', 'text, or json: one document on standard output', 'text')
  .option('--data <dir>', "the cluster's directory (default: dataDir of cluster.yml)")
  .option('--config <file>', 'cluster.yml to use (default: ./cluster.yml, else the packaged one)')
  .version(packageVersion(), '-V, --version', 'print the version')
  .configureHelp({ showGlobalOptions: true })
  .showSuggestionAfterError(true)
  .helpCommand(true);

defineCluster();
defineFaults();
defineRestarts();
defineLogs();
defineTopics();
defineGroups();
defineMembers();
defineRecovery();
defineClients();
defineTools();
defineBench(program, { kafka, action });
await main(process.argv.slice(2));

function defineCluster(): void {
  withLaunch(command('up', 'start a cluster on this machine and stay until told to end'))
    .option('--detach', 'return once it runs and leave it running')
    .action(
      action(async (output, options) => (await import('./commands/up.js')).up(output, options)),
    );
  command('down', 'stop the cluster of the directory').action(
    action(async (output, options) => (await import('./commands/down.js')).down(output, options)),
  );
  kafka(command('status', 'nodes, leaders, epochs and offsets'))
    .option('--internal', 'internal topics too')
    .action(
      action(async (output, options) =>
        (await import('./commands/status.js')).status(output, options),
      ),
    );
  kafka(command('doctor', 'what is wrong, what helps, and what was mended')).action(
    action(async (output, options) =>
      (await import('./commands/doctor.js')).doctor(output, options),
    ),
  );
  withLaunch(command('broker', 'run one node in the foreground'))
    .option('--id <id>', 'which node of cluster.yml', wholeNumber('--id', 0, 9999))
    .addOption(new Option('--resolved <file>').hideHelp())
    .option('--list-settings', 'print every setting with its default, unit and meaning')
    .action(
      action(async (output, options) =>
        (await import('./commands/broker.js')).broker(output, options),
      ),
    );
}

function defineFaults(): void {
  const faults = {
    kill: 'end a node with kill -9',
    pause: 'stop a node without ending it (SIGSTOP)',
    resume: 'let a paused node go on',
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
  withTarget(command('start <node>', 'start a node that was killed or ended'))
    .option('--wait-in-sync', 'return when it has caught up with every leader')
    .option('--timeout <seconds>', 'how long to wait', parseTimeout, 60)
    .action(
      action(async (output, options, [node]) =>
        (await import('./commands/start.js')).start(output, node as string, options),
      ),
    );
}

function defineRestarts(): void {
  withTarget(command('stop <node>', 'end a node politely: its leaders move first')).action(
    action(async (output, options, [node]) =>
      (await import('./commands/restart.js')).stop(output, node as string, options),
    ),
  );
  withTarget(command('restart [node]', 'stop and start a node, or all, one after another'))
    .option('--timeout <seconds>', 'how long to wait for each', parseTimeout, 60)
    .action(
      action(async (output, options, [node]) =>
        (await import('./commands/restart.js')).restart(output, node, options),
      ),
    );
}

function defineLogs(): void {
  withTarget(
    kafka(command('log-level [node] [level]', 'show or change what nodes log while they run')),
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
  const partitions = ['-p, --partitions <count>', 'partitions', wholeNumber('-p', 1)] as const;
  const config = ['-c, --topic-config <key=value>', 'of the topic; repeatable', collect] as const;
  kafka(topic.command('create <topic>').description('create a topic'))
    .option(...partitions)
    .option('-r, --replicas <count>', 'replicas of each partition', wholeNumber('-r', 1, 99))
    .option(...config)
    .action(
      action(async (output, options, [name]) =>
        (await import('./commands/topic.js')).createCommand(output, name as string, options),
      ),
    );
  kafka(topic.command('list').description('all topics'))
    .option('--internal', 'internal topics too')
    .action(
      action(async (output, options) =>
        (await import('./commands/topic.js')).listCommand(output, options),
      ),
    );
  kafka(topic.command('describe <topic>').description('configs, leaders and offsets')).action(
    action(async (output, options, [name]) =>
      (await import('./commands/topic.js')).describeCommand(output, name as string, options),
    ),
  );
  kafka(topic.command('alter <topic>').description('change configs, add partitions'))
    .option('-p, --partitions <count>', 'raise the number of partitions', wholeNumber('-p', 1))
    .option(...config)
    .option('--unset <key>', 'take a config back to its default; repeatable', collect)
    .action(
      action(async (output, options, [name]) =>
        (await import('./commands/topic.js')).alterCommand(output, name as string, options),
      ),
    );
  kafka(topic.command('move <topic>').description('other nodes for its replicas, while it serves'))
    .option('--to <ids>', 'nodes that are to hold it, such as 1,2,3: as many as there are replicas')
    .option('--partition <number>', 'only this one', wholeNumber('--partition', 0))
    .option('--cancel', 'end a move: the replicas go back to where they were')
    .option('--no-wait', 'return when it is decided, not when it is done')
    .action(
      action(async (output, options, [name]) =>
        (await import('./commands/move.js')).moveCommand(output, name as string, options),
      ),
    );
  kafka(topic.command('trim <topic>').description('give up its oldest records for good'))
    .addOption(
      new Option('--before <where>', 'end, N, -N (all but the last N), a date, -7d (ago) or @ms')
        .argParser((text) => parseStartOffset(text, '--before'))
        .makeOptionMandatory(),
    )
    .option('-p, --partition <number>', 'this partition only', wholeNumber('-p', 0))
    .action(
      action(async (output, options, [name]) =>
        (await import('./commands/trim.js')).trimCommand(output, name as string, options),
      ),
    );
  kafka(topic.command('delete <topic>').description('delete a topic and its records')).action(
    action(async (output, options, [name]) =>
      (await import('./commands/topic.js')).deleteCommand(output, name as string, options),
    ),
  );
}

function defineGroups(): void {
  const group = program
    .command('group')
    .description('list, describe, seek, delete consumer groups');
  kafka(group.command('list').description('all groups')).action(
    action(async (output, options) =>
      (await import('./commands/group.js')).listGroups(output, options),
    ),
  );
  kafka(group.command('describe <group>').description('members, offsets and lag')).action(
    action(async (output, options, [name]) =>
      (await import('./commands/group.js')).describeGroup(output, name as string, options),
    ),
  );
  kafka(group.command('seek <group> [topics...]'))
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
  kafka(
    group.command('delete <group>').description('delete an empty group and its offsets'),
  ).action(
    action(async (output, options, [name]) =>
      (await import('./commands/group.js')).deleteGroup(output, name as string, options),
    ),
  );
}

function defineMembers(): void {
  const node = program.command('node').description('members of the cluster');
  node
    .command('add')
    .description('start one more node in a cluster of `lograft up`')
    .action(
      action(async (output, options) =>
        (await import('./commands/node-add.js')).add(output, options),
      ),
    );
  kafka(node.command('replace <node>'))
    .description('let a node in that came back with an empty disk')
    .option('--no-wait', 'return when it is decided, not when it is done')
    .action(
      action(async (output, options, [id]) =>
        (await import('./commands/node.js')).replaceCommand(output, id as string, options),
      ),
    );
  kafka(node.command('drain <node>').description('move all replicas of a node to others')).action(
    action(async (output, options, [id]) =>
      (await import('./commands/node-drain.js')).drainCommand(output, id as string, options),
    ),
  );
  node
    .command('remove <node>')
    .description('the last node leaves the cluster for good, once it holds nothing')
    .action(
      action(async (output, options, [id]) =>
        (await import('./commands/node-remove.js')).removeCommand(output, id as string, options),
      ),
    );
  kafka(node.command('quorum <ids>'))
    .description('who votes in the metadata group, such as 1,2,3: three, or five')
    .action(
      action(async (output, options, [ids]) =>
        (await import('./commands/quorum.js')).quorumCommand(output, ids as string, options),
      ),
    );
}

function defineRecovery(): void {
  const cluster = program.command('cluster').description('when a majority of the nodes is lost');
  kafka(cluster.command('recover'))
    .description('go on without nodes that never come back, and without what only they had')
    .requiredOption('--lost <ids>', 'nodes whose disks are gone, such as 2,3')
    .option('--accept-loss', 'do it; else it only says what would be lost')
    .action(
      action(async (output, options) =>
        (await import('./commands/recover.js')).recover(output, options),
      ),
    );
}

function defineClients(): void {
  kafka(command('produce <topic>', 'every line of standard input becomes a record'))
    .option('-p, --partition <number>', 'to this partition only', wholeNumber('-p', 0))
    .option('-K, --key-delimiter <text>', 'what stands before this text in a line is the key')
    .option('-H, --header <name=value>', 'add a header to every record; repeatable', collectHeader)
    .option('-Z, --tombstones', 'send empty values as null')
    .option('-z, --compression <codec>', 'none, gzip, snappy, lz4 or zstd', parseCodec)
    .option('--encoding <name>', 'convert text from utf-8, utf-16le, latin1, …; binary: never')
    .addOption(new Option('--acks <acks>', 'all, 1 or 0').argParser(parseAcks).default(-1, 'all'))
    .option('--timeout <seconds>', 'give a batch up after this long', parseTimeout, 30)
    .action(
      action(async (output, options, [topic]) =>
        (await import('./commands/produce.js')).produce(output, topic as string, options),
      ),
    );
  kafka(command('consume <topic>', 'print records'))
    .addOption(
      new Option('-o, --offset <where>', POSITIONS)
        .argParser((text) => parseStartOffset(text))
        .default({ kind: 'earliest' }, 'beginning'),
    )
    .option('-p, --partition <number>', 'this partition only', wholeNumber('-p', 0))
    .option('-g, --group <group>', 'as a member of this group, from its committed offsets')
    .option('-n, --number <count>', 'end after so many records', wholeNumber('-n', 1))
    .option('-e, --exit', 'end where the partitions ended at the start')
    .option('-f <format>', "how to print a record, in kcat's letters (default: %v\\n)")
    .action(
      action(async (output, options, [topic]) =>
        (await import('./commands/consume.js')).consume(output, topic as string, options),
      ),
    );
}

function defineTools(): void {
  const log = program.command('log').description('look into segment files');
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
    .option('--records', 'records too')
    .action(
      action(async (output, options, [path]) =>
        (await import('./commands/log.js')).dumpLog(output, path as string, options),
      ),
    );
  command('demo', 'the whole story unattended: write, kill leaders, check every record')
    .option('--seed <number>', 'which partitions are hit', wholeNumber('--seed', 0), 1)
    .option('--rounds <count>', 'faults', wholeNumber('--rounds', 1, 50), 4)
    .addOption(new Option('--break-promise').hideHelp())
    .action(action(async (output, options) => (await import('./demo.js')).demo(output, options)));
  command('version', 'of lograft and of Node').action(
    action(async (output) => (await import('./commands/version.js')).version(output)),
  );
}

function command(nameAndArguments: string, description: string): Command {
  return program.command(nameAndArguments).description(description);
}

/** A command that only speaks Kafka finds its cluster by address, too. */
function kafka(target: Command): Command {
  return target
    .option('-b, --bootstrap <host:port,…>', 'brokers to ask instead of --data')
    .option('--bootstrap-server <host:port,…>', "the same, as in Kafka's tools")
    .on('option:bootstrap-server', (text) => target.setOptionValue('bootstrap', text));
}

function withTarget(target: Command): Command {
  return target
    .option('--topic <topic>', 'of which topic the leader is meant')
    .option('--partition <number>', 'of which partition', wholeNumber('--partition', 0), 0);
}

function withLaunch(target: Command): Command {
  return target
    .option('--nodes <count>', 'nodes 1 to N', wholeNumber('--nodes', 1, NODES_MAX))
    .option('--base-port <port>', 'first Kafka port', wholeNumber('--base-port', 1, PORT_MAX))
    .option('--set <key=value>', 'override a setting; repeatable', collect)
    .addOption(new Option('--insecure', 'listen on addresses that others can reach'));
}

/** commander calls back with the arguments, the command's own options and the command. */
function action(run: Run) {
  return async (...given: unknown[]): Promise<void> => {
    const self = given.at(-1) as Command;
    const options = self.optsWithGlobals();
    const output = new Output(parseFormat(String(options['format'])));
    process.exitCode = await run(output, options as never, self.args);
  };
}

function parseFormat(text: string): Format {
  const format = text.toLowerCase();
  if (format === 'text' || format === 'json') return format;
  throw usage(`--format ${text}: expected text or json`);
}

async function main(args: readonly string[]): Promise<void> {
  // A reader that has seen enough (`| head`) ends the command, quietly.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    process.exit(error.code === 'EPIPE' ? EXIT.done : EXIT.failed);
  });
  // Needed before the options are parsed, and when they cannot be.
  const format: Format = /(^| )--format[ =]json( |$)/i.test(args.join(' ')) ? 'json' : 'text';
  try {
    await program.parseAsync(args as string[], { from: 'user' });
    // Through a pipe or a socket a long document may still be on its way.
    process.stdout.write('', () => process.exit());
  } catch (error) {
    endWith(error, format, '`lograft --help` and `lograft COMMAND --help` list what there is');
  }
}
