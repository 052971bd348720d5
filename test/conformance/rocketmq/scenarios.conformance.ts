/**
 * RocketMQ's clients and mqadmin give the same results on three lograft nodes as on RocketMQ 5.5.0,
 * apart from the documented differences. time limit: 1200 s
 */
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { mustRun } from '../../support/command.js';
import { exitOnSignal } from '../../support/exit-on-signal.js';
import { freeBasePort } from '../../support/ports.js';
import { missingCommand, testWith } from '../../support/requires.js';
import { tempDir } from '../../support/temp-dir.js';
import { LIGHT_JVM, missingTools } from '../jvm.js';
import { JAVA_CLIENTS, java, selected, type Target } from './clients.js';
import { EXPECTED } from './expected.js';
import { startLograft, testScenarios } from './scenarios.js';

type Launcher = {
  launchRocketmq(layout: object): Promise<{ ready: Promise<void>; stop(): Promise<void> }>;
};

const ROCKETMQ_SETTINGS = {
  enablePropertyFilter: true,
  transactionCheckInterval: 6_000,
  // Small files, because the defaults reserve over 2 GB.
  mappedFileSizeCommitLog: 64 << 20,
  maxHashSlotNum: 10_000,
  maxIndexNum: 40_000,
};
const scenarios = selected('SCENARIOS', Object.keys(EXPECTED));

async function startRocketmq(): Promise<string[]> {
  const file = new URL('../../../bench/peers/rocketmq.js', import.meta.url);
  const { launchRocketmq } = (await import(file.href)) as Launcher;
  const port = await freeBasePort();
  const directory = tempDir('rocketmq');
  exitOnSignal();
  const peer = await launchRocketmq({
    directory,
    port,
    settings: ROCKETMQ_SETTINGS,
    jvm: LIGHT_JVM,
  });
  test.after(peer.stop);
  await peer.ready;
  return [`127.0.0.1:${port}`];
}

const targets: Target[] = [];
for (const broker of selected('BROKERS', ['lograft', 'rocketmq'])) {
  const start = broker === 'lograft' ? startLograft : startRocketmq;
  const nameServers = missingTools === null ? await start() : [];
  targets.push({ broker, nameServers, scenarios });
}

for (const version of JAVA_CLIENTS) testScenarios(version, targets);

for (const client of selected('CLIENTS', ['go'])) {
  const goTest = testWith(missingTools ?? missingCommand('go', 'it builds the client'), 'tool');
  goTest('Go client: single, batched and delayed sends reach a filtered consumer', async () => {
    const program = join(await java.fetchRocketmq(client), 'round-trip');
    const options = { env: { HOME: tempDir('rocketmq-go') }, timeoutMs: 120_000 };
    for (const { broker, nameServers } of targets) {
      const { stdout } = await mustRun(program, [nameServers[0] as string, 'go'], options);
      const received = ['batched', 'delayed', 'single'].map((body) => `${body} paid key eu`);
      const expected = [...Array(3).fill('sent: true'), ...received.map((m) => `received: ${m}`)];
      assert.equal({ [broker]: stdout.trim().split('\n') }, { [broker]: expected });
    }
  });
}

test.run();
