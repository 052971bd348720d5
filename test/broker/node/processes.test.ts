/**
 * A process is gone when its last thread is: one that was killed in the middle of a write to a slow
 * disk holds its ports until the disk has answered.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { identify, stateOf } from '#src/broker/node/processes.js';
import { compileC, missingCompiler } from '../../support/compile-c.js';
import { testWith } from '../../support/requires.js';
import { waitFor } from '../../support/wait-for.js';

const isLinux = process.platform === 'linux' ? null : 'only Linux shows the threads of others';
const missing = isLinux ?? missingCompiler();

testWith(missing, 'tool')(
  'a process whose first thread has ended lives as long as another one',
  async () => {
    const child = spawn(compileC('broker/half_ended.c', 'program'));
    const pid = child.pid as number;
    const isHalfEnded = (): boolean => / Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
    await waitFor('the end of the first thread', isHalfEnded);
    const id = identify(pid);
    assert.ok(id !== null);
    assert.is(stateOf(id), 'running');
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
    assert.is(stateOf(id), 'gone');
  },
);

test.run();
