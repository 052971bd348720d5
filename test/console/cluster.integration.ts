/** The cluster page on the real processes of `lograft up`, through a live failover. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HttpClient } from '../frontend/http/http-client.js';
import { TestCluster } from '../support/cluster.js';
import { waitFor } from '../support/wait-for.js';
import { browserTest, ConsoleTab, closeBrowser, MARKUP } from './browser.js';

let cluster: TestCluster;
let url: string;

test.before(async () => {
  cluster = await TestCluster.start();
  url = new HttpClient(cluster).url(1, '');
  await cluster.createTopic('orders', 6);
});
test.after(async () => {
  await closeBrowser();
  await cluster.down();
});

function rowsOf({ page }: ConsoleTab, table: string) {
  return page.getByRole('table', { name: table }).locator('tbody tr');
}

browserTest('partitions are filtered by the link, and a filter stays text', async () => {
  const tab = await ConsoleTab.open(url, '/?partitions=all&q=ORD');
  await tab.sees('3 of 3');
  await rowsOf(tab, 'Partitions').nth(5).getByText('orders-5').waitFor();
  await tab.page.getByLabel('Filter by topic').fill(MARKUP);
  await tab.sees('No partition matches');
  await tab.check();
  await tab.close();
});

browserTest('the page outlives the node that served it, and starts that node again', async () => {
  const tab = await ConsoleTab.open(url);
  const node1 = rowsOf(tab, 'Nodes').first();
  await tab.press('Run test load');
  await tab.page.getByLabel('Records per second', { exact: true }).fill('200');
  await tab.press('Run');
  await tab.page.getByRole('img', { name: /^Records per second: In [1-9]/ }).waitFor();
  await waitFor('node 1 to lead', async () =>
    (await cluster.topic('orders')).partitions.some(({ leader }) => leader === 1),
  );

  tab.expectErrors(/net::ERR_/);
  await tab.press('Kill node 1');
  await tab.press('Kill');
  await tab.sees(/now uses node [23]/);
  await node1.getByText('stopped').waitFor();
  await tab.sees('2 of 3');
  const failover = rowsOf(tab, 'Elections').filter({ hasText: 'leader lost' });
  await failover.getByText(/partition elections in .*: node [23] won/).waitFor();
  await tab.page.getByRole('img', { name: /^Replica lag in records: Node 1 [1-9]/ }).waitFor();
  await tab.check();

  await tab.press('Start node 1');
  await node1.getByText('up', { exact: true }).waitFor();
  assert.is((await cluster.status()).nodes[0]?.state, 'running');
  await tab.press('Stop load');
  await tab.sees('Run test load');
  await tab.close();
});

test.run();
