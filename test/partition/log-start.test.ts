/** Where a log begins for clients, on a disk that has no room to say so. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LograftError } from '#src/base/errors.js';
import { LogStart, type LogStartOptions } from '#src/partition/log-start.js';

test('a decision that waits for room is not taken back by a lower one', () => {
  let isFull = true;
  const moves: number[] = [];
  const log = {
    logStartOffset: 0,
    setLogStart: (offset: number): void => {
      if (isFull) throw new LograftError('STORAGE_FULL', 'the disk is full');
      log.logStartOffset = offset;
    },
  };
  const logStart = new LogStart({
    log: log as unknown as LogStartOptions['log'],
    replica: undefined as unknown as LogStartOptions['replica'],
    onMoved: (offset) => moves.push(offset),
  });
  logStart.committed(10);
  assert.ok(logStart.isAwaited);
  isFull = false;
  logStart.committed(5);
  assert.equal(moves, [10]);
  assert.is(log.logStartOffset, 10);
  assert.not(logStart.isAwaited);
});

test.run();
