import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient } from 'lograft/client';
import { startCluster } from 'lograft/testing';
import { createEmailQueue, signUp, startMailer } from './emails.mjs';

const MINUTE = 60_000;
let cluster;
let client;

beforeEach(async () => {
  cluster = await startCluster();
  client = createClient({ urls: cluster.urls });
  await createEmailQueue(client);
});
afterEach(async () => {
  await client.close();
  await cluster.close();
});

/** Workers run in real time, so let them finish before advancing the clock. */
async function until(condition) {
  for (let polls = 0; polls < 1_000; polls++) {
    if (condition(await client.request('GET', '/queues/emails/subscriptions/emails'))) return;
    await sleep(20);
  }
  assert.fail(`the queue never reached ${condition}`);
}

test('the tips follow the welcome after 30 minutes, even if a broker dies', async () => {
  const subjects = [];
  startMailer(client, ({ subject }) => subjects.push(subject));
  await signUp(client, 'ada@example.com');
  await signUp(client, 'ada@example.com');
  await until(({ totals }) => totals.acked === 1);

  cluster.kill(cluster.leaderOf('emails', 0));
  await cluster.clock.advance(27 * MINUTE);
  assert.deepEqual(subjects, ['Welcome']);

  await cluster.clock.advance(3 * MINUTE);
  await until(({ totals }) => totals.acked === 2);
  assert.deepEqual(subjects, ['Welcome', 'Tips']);
});

test('a failed email is retried, and an invalid address is dead-lettered', async () => {
  const errors = [];
  const sendEmail = () => {
    if (errors.length === 0) throw new Error('the mail server is down');
  };
  startMailer(client, sendEmail, (error) => errors.push(error.message));
  await signUp(client, 'ada@example.com');
  await signUp(client, 'nobody');
  await until(({ retrying, totals }) => retrying === 1 && totals.deadLettered === 1);

  await cluster.clock.advance(MINUTE);
  await until(({ totals }) => totals.acked === 1);
  assert.deepEqual(errors, ['the mail server is down']);

  const { messages } = await client.request('GET', '/queues/emails-dead/messages');
  assert.equal(messages[0].value.to, 'nobody');
  assert.equal(messages[0].deadLetter.detail, 'invalid address');
});
