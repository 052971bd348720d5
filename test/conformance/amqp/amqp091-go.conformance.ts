/** The integration tests of RabbitMQ's Go client. time limit: 900 s */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runCommand } from '../../support/command.js';
import { startBroker } from './broker.js';
import { clientTest } from './clients.js';

const NEEDS_RABBITMQCTL = 'TestConnection_Close_WhenMemoryAlarmIsActive';
const [AMQP_URL] = await startBroker();

clientTest('go', 'amqp091-go: every integration test that needs no rabbitmqctl', async (home) => {
  const names = readFileSync(join(home, 'tests.txt'), 'utf8').trim().split('\n');
  assert.is(names.length, 69);
  const options = { env: { AMQP_URL }, timeoutMs: 240_000 };
  const failures: string[] = [];
  // One process each, because a panic or a timeout ends the whole process.
  for (const name of names.filter((name) => name !== NEEDS_RABBITMQCTL)) {
    const args = ['-test.v', `-test.run=^${name}$`];
    const run = await runCommand(join(home, 'amqp091.test'), args, options);
    const hasPassed = run.status === 0 && run.stdout.includes(`--- PASS: ${name} `);
    if (!hasPassed) failures.push(run.stdout + run.stderr);
  }
  assert.is(failures.length, 0, failures.join('\n'));
});

test.run();
