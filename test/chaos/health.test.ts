/** Planted failures in a node's log and metrics. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeProblems } from './health.js';

const NAME = 'lograft_contained_errors_total';
const metrics = (count: number): string =>
  `# HELP ${NAME} Errors.\n# TYPE ${NAME} counter\n${NAME}{domain="task"} ${count}\n`;
const log = (...messages: string[]): string =>
  messages.map((msg, time) => JSON.stringify({ time: String(time), msg })).join('\n');

test('contained errors and coordinators that cannot load are problems, each once', () => {
  assert.equal(nodeProblems(log('raft', 'closed'), metrics(0)), []);
  assert.equal(nodeProblems('', metrics(2)), ['2 contained errors']);
  for (const msg of ['unexpected error was contained', 'half-message coordinator cannot load']) {
    assert.equal(nodeProblems(log(msg, 'raft', msg), metrics(0)), [JSON.stringify({ msg })]);
  }
});

test.run();
