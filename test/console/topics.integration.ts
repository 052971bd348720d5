/** The topic pages: managing topics, and browsing, tailing and sending messages. */
import { readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { browserTest, ConsoleTab, closeBrowser, MARKUP } from './browser.js';

const T0 = Date.now();

let cluster: TestCluster;
let url: string;

async function post(path: string, body: unknown): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url + path, { method: 'POST', headers, body: JSON.stringify(body) });
  assert.ok(response.ok, await response.text());
}

function fill({ page }: ConsoleTab, label: string, text: string): Promise<void> {
  return page.getByLabel(label, { exact: true }).last().fill(text);
}

test.before(async () => {
  cluster = await startCluster({ nodes: 1 });
  url = cluster.urls[0] as string;
  await post('/topics', { name: 'orders', partitions: 2 });
  const records = Array.from({ length: 120 }, (_, n) => {
    return {
      partition: n % 2,
      key: `k${n}`,
      value: `order ${n};`,
      timestamp: T0 + n,
      headers: { n },
    };
  });
  await post('/topics/orders/records', records);
});
test.after(async () => {
  await closeBrowser();
  await cluster.close();
});

browserTest('a topic is created, configured, grown and deleted', async () => {
  const tab = await ConsoleTab.open(url, '/topics');
  await tab.sees('120');
  await tab.check();
  await tab.press('Create topic');
  await fill(tab, 'Name', 'fresh');
  await fill(tab, 'Configs', 'retention.ms=2h');
  await tab.press('Create');
  await tab.sees('End offset');
  await tab.press('Add partitions');
  await fill(tab, 'New total', '3');
  await tab.press('Add');
  await tab.page.getByLabel('Messages of partition 2').waitFor();
  await tab.check();
  await tab.go('/topics/fresh/configs?q=retention');
  await tab.sees('(2 h)');
  await tab.press('Edit retention.ms');
  await fill(tab, 'Value', '3d');
  await tab.press('Save');
  await tab.sees('(3 d)');
  await tab.check();
  await tab.press('Reset retention.ms');
  await tab.press('Reset');
  await tab.page.getByText('(3 d)').waitFor({ state: 'detached' });
  await tab.press('Delete topic');
  await fill(tab, "Type the topic's name to confirm", 'orders');
  await tab.press('Delete');
  await tab.sees('The name does not match');
  await fill(tab, "Type the topic's name to confirm", 'fresh');
  await tab.press('Delete');
  await tab.sees('Topics (1)');
  await tab.close();
});

browserTest('messages are paged, searched and linked', async () => {
  const tab = await ConsoleTab.open(url, '/topics/orders/messages');
  await tab.sees('order 119;');
  await tab.press('Older');
  await tab.sees('order 20;');
  await tab.press('Newer');
  await tab.sees('order 119;');
  await fill(tab, 'Key or value contains', 'order 1');
  await fill(tab, 'Header filter (SQL)', 'n < 11');
  await tab.press('Search');
  await tab.sees('order 1;');
  assert.equal(await tab.page.locator('tbody a').allTextContents(), ['0:5', '1:0']);
  await tab.go(`/topics/orders/messages?time=${new Date(T0 + 118).toISOString()}`);
  await tab.sees('order 118;');
  assert.equal(await tab.page.locator('tbody a').allTextContents(), ['0:59', '1:59']);
  await tab.check();
  await tab.go('/topics/orders/messages?partition=1&offset=3');
  const trace = tab.page.getByRole('link', { name: 'Trace this message' });
  assert.is(await trace.getAttribute('href'), '#/trace?topic=orders&key=k7');
  await tab.press('Close');
  await tab.sees('order 9;');
  await tab.close();
});

browserTest('a sent message appears in the tail, as text and with every digit', async () => {
  const tab = await ConsoleTab.open(url, '/topics/orders/messages?from=live&partition=0');
  await tab.sees('Waiting for new messages');
  await tab.press('Pause');
  const value = `{"id":12345678901234567890,"note":${JSON.stringify(MARKUP)}}`;
  await tab.press('Send message');
  await fill(tab, 'Key', MARKUP);
  await fill(tab, 'Partition', '0');
  await fill(tab, 'Value', value);
  await fill(tab, 'Headers', `<b>=${MARKUP}`);
  await tab.press('Send');
  await tab.sees('Sent to partition 0, offset 60.');
  await tab.press('Resume');
  await tab.page.getByRole('link', { name: '0:60' }).click();
  await tab.sees('"id": 12345678901234567890,');
  await tab.check();
  const [download] = await Promise.all([
    tab.page.waitForEvent('download'),
    tab.press('Download value'),
  ]);
  assert.is(readFileSync(await download.path(), 'utf8'), value);
  await tab.close();
});

test.run();
