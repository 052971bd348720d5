/** The backlogs page, and the history and audit on the group and queue pages, in Chromium. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { checkedCaller } from '../frontend/http/checked-caller.js';
import { waitFor } from '../support/wait-for.js';
import { browserTest, ConsoleTab, closeBrowser, MARKUP } from './browser.js';

let cluster: TestCluster;

test.before(async () => {
  cluster = await startCluster({ nodes: 1 });
});
test.after(async () => {
  await closeBrowser();
  await cluster.close();
});

browserTest('backlogs are listed worst first, and lead to their history and audit', async () => {
  const http = await checkedCaller(cluster);
  const tab = await ConsoleTab.open(cluster.urls[0] as string, '/backlogs');
  const { page } = tab;
  await tab.sees('No groups or subscriptions yet');
  await http.ok('POST /topics', { name: 'orders' });
  await http.ok('POST /queues/orders/subscriptions', { name: MARKUP });
  await http.ok('POST /queues/orders/messages', [{ value: 1 }, { value: 2 }, { value: 3 }]);
  const subscription = { subscription: MARKUP };
  const { messages } = await http.ok('POST /queues/orders/receive?wait=10s', subscription);
  await http.ok('POST /queues/orders/ack', { ...subscription, receipt: messages[0].receipt });
  await http.ok('POST /queues/orders/pause', subscription);
  const plan = await http.ok('POST /groups/preview-reset?group=g', { topic: 'orders', offset: 0 });
  await http.ok('POST /groups/reset?group=g', plan);
  await waitFor(
    'two points',
    async () => {
      await http.ok('GET /backlogs?fresh=true');
      return (await http.ok('GET /backlogs/history?group=g')).atMs.length > 1;
    },
    { timeoutMs: 30_000 },
  );

  await page.reload();
  await tab.sees('Delivery is paused, with a backlog of 2 messages.');
  await tab.sees('lograft queue resume orders -s');
  const links = page.getByRole('table').getByRole('link');
  assert.equal(await links.allInnerTexts(), [MARKUP, 'g']);
  await tab.check();

  await links.first().click();
  const audit = page.getByRole('region', { name: 'Audit' });
  await audit.getByText('adds up', { exact: true }).waitFor();
  await audit.getByRole('row', { name: /^Acked .* 1$/ }).waitFor();
  await audit.getByRole('row', { name: /^Pending .* 2$/ }).waitFor();
  await page.getByRole('img', { name: 'Backlog: Backlog 2' }).waitFor();
  await tab.check();

  await page.goBack();
  await links.last().click();
  await page.getByRole('img', { name: 'Lag: Lag 3' }).waitFor();
  await tab.close();
});

test.run();
