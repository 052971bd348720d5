/**
 * Kafka's Java consumer with `group.protocol=consumer` (KIP-848), and kafka-consumer-groups.sh on
 * its groups. time limit: 480 s
 */
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Child } from '../support/child.js';
import { KAFKA_LIBS, javaArguments, missingJavaClient } from '../support/clients.js';
import { TestCluster } from '../support/cluster.js';
import { mustRun } from '../support/command.js';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';
import { REPOSITORY } from '../tidy/source-tree.js';
import {
  consumerProtocolTimeouts,
  feed,
  GROUPS_AT_ONCE,
  type GroupKit,
  resumeAfterCoordinatorDeath,
  seenBy,
  twoMembersAndADeath,
} from './group-scenarios.js';

const SOURCE = join(REPOSITORY, 'test/conformance/java/GroupMember.java');
const GROUP_TOOL = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand';
/** Long enough for a static member's JVM to restart on a busy machine. */
const SESSION_MS = 20_000;
const WAIT = { timeoutMs: 60_000, everyMs: 100 };

const missing = missingJavaClient();
const javaTest = testWith(missing);
const classes = tempDir('classes');
const settings = [GROUPS_AT_ONCE, ...consumerProtocolTimeouts(SESSION_MS)];
const cluster = missing === null ? await TestCluster.start({ settings }) : null;
if (missing === null) {
  await mustRun('javac', ['-proc:none', '-cp', `${KAFKA_LIBS}/*`, '-d', classes, SOURCE]);
}
const bootstrap = cluster?.bootstrap.join(',') ?? '';
const started: Child[] = [];

const kit: GroupKit = {
  name: 'java',
  get cluster() {
    assert.ok(cluster);
    return cluster;
  },
  member,
  produce: async (topic, partition, values) => {
    const input = `${values.join('\n')}\n`;
    await kit.cluster.mustRun(['produce', topic, '--partition', String(partition)], { input });
  },
};

function member(subscription: string, group: string, ...configs: readonly string[]): Child {
  const child = new Child('java', [
    ...javaArguments([classes]),
    'GroupMember',
    subscription,
    `bootstrap.servers=${bootstrap}`,
    `group.id=${group}`,
    'group.protocol=consumer',
    'auto.offset.reset=earliest',
    'auto.commit.interval.ms=200',
    ...configs,
  ]);
  started.push(child);
  return child;
}

function ownedBy({ lines }: Child): string[] {
  const owned = new Set<string>();
  for (const [event, partition = ''] of lines.map((line) => line.split(' '))) {
    if (event === 'assigned') owned.add(partition);
    else if (event === 'revoked' || event === 'lost') owned.delete(partition);
  }
  return [...owned].sort();
}

async function untilEachOwns(count: number, ...members: readonly Child[]): Promise<void> {
  const isDone = () => members.every((each) => ownedBy(each).length === count);
  await waitFor(`${count} partitions per member`, isDone, WAIT);
  assert.is(new Set(members.flatMap(ownedBy)).size, count * members.length);
}

function assertNoneFenced(): void {
  assert.equal(
    started.flatMap(({ lines }) => lines.filter((line) => /^(lost|threw) /.test(line))),
    [],
  );
}

async function groupTool(...args: readonly string[]): Promise<string> {
  const command = [...javaArguments(), GROUP_TOOL, '--bootstrap-server', bootstrap, ...args];
  return (await mustRun('java', command)).stdout;
}

async function protocolOf(name: string): Promise<string | undefined> {
  const groups = await kit.cluster.json<{ group: string; groupProtocol: string }[]>([
    'group',
    'list',
  ]);
  return groups.find(({ group }) => group === name)?.groupProtocol;
}

test.after.each(async () => {
  await Promise.all(started.splice(0).map((child) => child.kill()));
});

test.after(() => cluster?.down());

for (const assignor of ['RangeAssignor', 'CooperativeStickyAssignor']) {
  javaTest(
    `a group with ${assignor} migrates online and back, reading each record once`,
    async () => {
      const name = `migrated-${assignor}`;
      const written: string[] = [];
      const read = () => started.flatMap(seenBy).map(({ value }) => value);
      const expectPhase = async (protocol: string, ...members: readonly Child[]) => {
        await untilEachOwns(4 / members.length, ...members);
        // A downgrade happens at the first heartbeat after the rebalance.
        await waitFor(
          `a ${protocol} group`,
          async () => (await protocolOf(name)) === protocol,
          WAIT,
        );
        written.push(...(await feed(kit, name, `from${written.length}`, 3)));
        await waitFor('every record', () => read().length >= written.length, WAIT);
        assert.equal(read().sort(), written.sort());
      };
      await kit.cluster.createTopic(name, 4);
      const strategy = `org.apache.kafka.clients.consumer.${assignor}`;
      const classic = member(
        name,
        name,
        'group.protocol=classic',
        'heartbeat.interval.ms=500',
        `partition.assignment.strategy=${strategy}`,
      );
      await expectPhase('classic', classic);
      const upgraded = member(name, name);
      await expectPhase('consumer', classic, upgraded);
      await upgraded.kill('SIGTERM');
      await expectPhase('classic', classic);
      assertNoneFenced();
    },
  );
}

javaTest('a regex matches whole names, and follows created and deleted topics', async () => {
  for (const topic of ['logs-1', 'old-logs-1']) await kit.cluster.createTopic(topic, 1);
  const reader = member('/logs-\\d+/', 'regex');
  await untilEachOwns(1, reader);
  await kit.cluster.createTopic('logs-2', 2);
  await kit.produce('logs-2', 1, ['matched']);
  await reader.line(/^1 0 matched$/);
  await kit.cluster.mustRun(['topic', 'delete', 'logs-1']);
  await untilEachOwns(2, reader);
  assert.equal(ownedBy(reader), ['logs-2-0', 'logs-2-1']);
});

javaTest('an invalid regex and an unknown assignor reach the application', async () => {
  assert.match(await member('/(/', 'bad').line(/^threw /), 'InvalidRegularExpression');
  const unknown = member('any', 'bad', 'group.remote.assignor=random');
  assert.match(await unknown.line(/^threw /), 'UnsupportedAssignorException');
});

javaTest('a static member restarts without a rebalance, and a duplicate is refused', async () => {
  await kit.cluster.createTopic('static', 4);
  const instance = (id: string) => member('static', 'static', `group.instance.id=${id}`);
  const [a, b] = [instance('a'), instance('b')];
  await untilEachOwns(2, a, b);
  const callbacks = [...b.lines];
  await a.kill('SIGTERM');
  await untilEachOwns(2, instance('a'), b);
  assert.match(await instance('b').line(/^threw /), 'UnreleasedInstanceIdException');
  assert.equal(b.lines, callbacks);
});

javaTest('kafka-consumer-groups lists, describes, resets and deletes a group', async () => {
  await kit.cluster.createTopic('tool', 2);
  await kit.produce('tool', 0, ['a', 'b']);
  const reader = member('tool', 'tool', 'group.remote.assignor=range');
  await reader.line(/^0 1 b$/);
  const onGroup = (...args: readonly string[]) => groupTool('--group', 'tool', ...args);
  assert.match(await groupTool('--list', '--type', 'consumer'), /^tool\s+Consumer/m);
  assert.match(await onGroup('--describe', '--state'), /range\s+Stable\s+1/);
  assert.match(await onGroup('--describe', '--members', '--verbose'), /tool:0,1\s+\d+\s+tool:0,1/);
  await reader.kill('SIGTERM');
  await onGroup('--reset-offsets', '--topic', 'tool:0', '--to-offset', '1', '--execute');
  assert.match(await onGroup('--describe'), /^tool\s+tool\s+0\s+1\s+2\s+1\s/m);
  assert.match(await onGroup('--delete'), 'was successful');
  assert.is(await protocolOf('tool'), undefined);
});

javaTest('two members share a group, and one takes over when the other is killed', () =>
  twoMembersAndADeath(kit),
);

javaTest('a member keeps its partitions when the coordinator is killed', async () => {
  await resumeAfterCoordinatorDeath(kit);
  assertNoneFenced();
});

test.run();
