/** Celery, NestJS and Spring AMQP applications, each across two nodes. time limit: 900 s */
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startBroker } from './broker.js';
import { clientTest, runApp } from './clients.js';

const SQUARES = [0, 1, 4, 9, 16];
const urls = await startBroker();

for (const QUEUE_TYPE of ['classic', 'quorum']) {
  clientTest('python', `Celery: retries and countdowns on ${QUEUE_TYPE} queues`, async (home) => {
    const env = { PYTHONPATH: home, QUEUE_TYPE };
    assert.equal(await runApp('python3', ['celery_tasks.py', ...urls], env), {
      squares: SQUARES,
      waitedForCountdown: true,
      retries: 2,
      exhausted: 'still failing',
      ping: [{ 'worker@test': { ok: 'pong' } }],
      workerExit: 0,
    });
  });
}

clientTest('nestjs', 'NestJS: requests, streamed replies, errors and events', async (home) => {
  const env = { NODE_PATH: join(home, 'node_modules') };
  assert.equal(await runApp(process.execPath, ['nestjs-service.cjs', ...urls], env), {
    squares: SQUARES,
    stream: [1, 2, 3],
    error: 'refused',
    event: { id: 7 },
  });
});

clientTest('spring', 'Spring AMQP: a listener replies, requeues and dead-letters', async (home) => {
  const jvm = ['-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-cp', join(home, 'libs/*')];
  assert.equal(await runApp('java', [...jvm, 'SpringListener.java', ...urls]), {
    replies: ['BOOK', 'FLAKY (redelivered)', 'NOTICE'],
    death: 'rejected from orders',
    confirmed: true,
    returned: 312,
  });
});

test.run();
