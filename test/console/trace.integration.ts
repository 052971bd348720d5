/** The trace page: enabling tracing, the timeline, and the way to a dead letter and back. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { createClient } from '#src/queue-client/create-client.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { browserTest, ConsoleTab, closeBrowser, MARKUP } from './browser.js';

type Received = { messages: [{ receipt: string }] };

const cluster = await startCluster({ nodes: 1 });
const client = createClient({ urls: cluster.urls });

test.after(async () => {
  await closeBrowser();
  await client.close();
  await cluster.close();
});

browserTest('tracing is enabled, and follows a message to its dead letter and back', async () => {
  await client.request('POST', '/queues', {
    name: 'jobs',
    configs: { 'dead.letter.topic': 'dead' },
  });
  await client.request('POST', '/queues/jobs/messages', [{ value: 'a', id: MARKUP, key: MARKUP }]);
  const tab = await ConsoleTab.open(cluster.urls[0] as string, '/trace');
  const { page } = tab;
  await page.getByLabel('Topic or queue').fill('jobs');
  await page.getByLabel('Value').fill(MARKUP);
  await page.keyboard.press('Enter');
  await tab.sees('available');
  await tab.press('Enable tracing');
  await page.getByLabel('Keep the history for').fill('1h');
  await tab.press('Enable');
  await page.getByText('Tracing is off').waitFor({ state: 'detached' });

  const [{ receipt }] = (await client.request<Received>('POST', '/queues/jobs/receive?wait=20s'))
    .messages;
  await client.request('POST', '/queues/jobs/reject', { receipt, reason: MARKUP });
  await tab.sees('dead-lettered');
  await tab.sees(`attempt 1, "${MARKUP}"`);
  const kinds = await page.locator('.trace-events .badge').allTextContents();
  assert.equal(kinds, ['delivered', 'rejected', 'dead-lettered']);
  await tab.check();

  await page.getByRole('link', { name: 'to dead' }).click();
  await tab.sees('Dead letter of');
  assert.is(await page.getByLabel('Topic or queue').inputValue(), 'dead');
  await page.getByRole('link', { name: 'jobs, partition 0, offset 0' }).click();
  await tab.sees('a consumer rejected it');

  await tab.go('/trace?topic=jobs&partition=0&offset=7');
  await tab.sees('No such message');
  assert.is(await page.getByLabel('Find by').inputValue(), 'offset');
  await tab.close();
});

test.run();
