/** The error of a start that fails on a full disk. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LograftError } from '#src/base/errors.js';
import { explainFullDisk } from '#src/base/full-disk.js';

test('a full disk is reported with the file and a remedy', () => {
  const cause = Object.assign(new Error('write'), { code: 'ENOSPC', path: '/d/t-0/0.log' });
  const error = explainFullDisk(new Error('replay', { cause }), '/d');
  assert.instance(error, LograftError);
  assert.is(error.message, 'cannot write /d/t-0/0.log: the disk is full');
  assert.match((error as LograftError).hint ?? '', /free space/);
});

test('other errors are unchanged', () => {
  const error = Object.assign(new Error('write'), { code: 'EIO' });
  assert.is(explainFullDisk(error, '/d'), error);
});

test.run();
