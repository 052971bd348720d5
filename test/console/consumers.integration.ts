/** The group and queue pages in Chromium, against three nodes. */
import * as assert from 'uvu/assert';
import { test } from 'uvu';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { checkedCaller } from '../frontend/http/checked-caller.js';
import { shareKit } from '../frontend/kafka/handlers/share/share-kit.js';
import { waitFor } from '../support/wait-for.js';
import { browserTest, ConsoleTab, closeBrowser, MARKUP } from './browser.js';

let cluster: TestCluster;
let http: Awaited<ReturnType<typeof checkedCaller>>;

const open = (route: string) => ConsoleTab.open(cluster.urls[0] as string, route);
const link = ({ page }: ConsoleTab, name: string) => page.getByRole('link', { name, exact: true });
const field = ({ page }: ConsoleTab, name: string) =>
  page.getByRole('dialog').getByRole('textbox', { name, exact: true });

/** Opens a dialog, and confirms it. */
async function confirm(tab: ConsoleTab, opener: string, submit = opener): Promise<void> {
  await tab.press(opener);
  await tab.press(submit);
  await tab.page.getByRole('dialog').waitFor({ state: 'detached' });
}

test.before(async () => {
  cluster = await startCluster();
  http = await checkedCaller(cluster);
});
test.after(async () => {
  await closeBrowser();
  await cluster.close();
});

browserTest('an offset reset applies what was previewed, and a group is deleted', async () => {
  const tab = await open('/groups');
  await tab.sees('No groups yet');
  const groupId = `../${MARKUP}?%`;
  const named = `?${new URLSearchParams({ group: groupId })}`;
  await http.ok('POST /topics', { name: 'orders', partitions: 60 });
  const produce = (count: number) =>
    http.ok('POST /topics/orders/records', Array(count).fill({ value: 'v', partition: 55 }));
  await produce(7);
  const start = { topic: 'orders', to: 'earliest' };
  await http.ok(
    `POST /groups/reset${named}`,
    await http.ok(`POST /groups/preview-reset${named}`, start),
  );
  await tab.page.reload();
  await link(tab, groupId).waitFor();
  await tab.check();
  await link(tab, groupId).click();
  await tab.sees('1–50 of 60');
  await tab.page.getByLabel('Order').selectOption('lag');
  await tab.page.locator('tbody tr:first-child', { hasText: '55' }).waitFor();

  await tab.press('Reset offsets');
  await field(tab, 'Partitions').fill('5-x');
  await tab.press('Preview');
  await tab.sees('"5-x" is not a partition');
  await field(tab, 'Partitions').fill('0, 54-55');
  await tab.page.getByLabel('Position').selectOption('latest');
  await field(tab, 'Partitions').press('Enter');
  await tab.sees('7 records will be skipped, and 0 read again.');
  await tab.check();
  await produce(2);
  await tab.press('Reset offsets');
  await tab.sees('Moved 3 partitions.');
  assert.is((await http.ok(`GET /groups/describe${named}`)).lag, 2);

  await confirm(tab, 'Delete', 'Delete group');
  await tab.sees('No groups yet');
  await tab.close();
});

browserTest('a group with members shows them, and refuses a reset', async () => {
  const kit = await shareKit(cluster);
  await kit.heartbeat(MARKUP, 0);
  await http.ok(`POST /queues/${kit.name}/subscriptions`, { name: kit.name });
  const tab = await open(`/groups/${kit.name}`);
  await tab.sees(MARKUP);
  await tab.press('Reset offsets');
  await tab.sees('The group has 1 active member. Stop its consumers first.');
  tab.expectErrors(/status of 409/);
  await tab.press('Preview');
  await tab.sees('has active members');
  await tab.press('Cancel');
  await link(tab, 'Subscription').click();
  await link(tab, 'Consumers').click();
  await link(tab, 'Share group').waitFor();
  await tab.sees(MARKUP);
  await tab.close();
});

browserTest('a queue is created, configured, browsed, emptied and deleted', async () => {
  const tab = await open('/queues');
  await tab.press('Create queue');
  await field(tab, 'Name').fill('jobs');
  await field(tab, 'retry.delays').fill('1h');
  await tab.press('Create');
  await tab.sees('No messages in this state');
  await tab.press('Settings');
  await field(tab, 'lease.ms').fill('10m');
  await tab.press('Save');
  await tab.sees('Saved the settings.');
  await tab.press('Send message');
  await field(tab, 'Value').fill(`later ${MARKUP}`);
  await field(tab, 'Key').fill(MARKUP);
  await field(tab, 'Delay').fill('2h');
  await tab.press('Send');
  await tab.sees('Sent to partition 0 at offset 0.');
  await http.ok('POST /queues/jobs/messages', [
    { value: 'held' },
    { value: 'failed' },
    { value: 'next' },
  ]);
  const { messages } = await http.ok('POST /queues/jobs/receive?max=2');
  assert.is(messages[0].leaseMs, 600_000);
  await http.ok('POST /queues/jobs/release', { receipt: messages[1].receipt });

  for (const [name, value] of [
    ['In flight', 'held'],
    ['Retrying', 'failed'],
    ['Delayed', 'later'],
  ]) {
    await link(tab, `${name} (1)`).click();
    await tab.page.getByRole('cell', { name: new RegExp(`^${value}`) }).waitFor();
  }
  const trace = `#/trace?topic=jobs&key=${encodeURIComponent(MARKUP)}`;
  assert.is(await link(tab, 'Trace').last().getAttribute('href'), trace);
  await tab.press('0:0');
  await tab.page.reload();
  await tab.sees('lograft-delay-ms');
  await tab.check();
  await tab.press('Close');
  await confirm(tab, 'Cancel 0:0', 'Cancel message');
  await tab.sees('Delayed (0)');
  await tab.press('Pause');
  await tab.sees('Delivery is paused');
  await confirm(tab, 'Purge');
  await tab.sees('Dropped 2 messages.');
  await tab.press('Seek');
  await tab.page.getByLabel('Position').selectOption('latest');
  await tab.press('Preview');
  await tab.sees('3 records will be skipped');
  await tab.press('Seek');
  await tab.sees('In flight (0)');

  await tab.press('Add subscription');
  await field(tab, 'Name').fill(`a/${MARKUP}`);
  await tab.press('Add');
  await tab.sees(`Subscription a/${MARKUP}`);
  await confirm(tab, 'Delete subscription');
  await tab.sees('Subscription jobs');
  tab.expectErrors(/status of 404/);
  await confirm(tab, 'Delete queue');
  await tab.sees('Deleted the queue jobs.');
  assert.is((await http.ok('GET /subscriptions?topic=jobs')).total, 0);
  await tab.close();
});

browserTest('dead letters show their reason, and a redrive reports refusals', async () => {
  await http.ok('POST /queues', { name: 'mail', configs: { 'dead.letter.topic': 'mail-dead' } });
  await http.ok('POST /queues/mail/messages', [{ value: 'to ada', id: 'm1' }]);
  const { messages } = await http.ok('POST /queues/mail/receive');
  await http.ok('POST /queues/mail/reject', { receipt: messages[0].receipt, reason: MARKUP });
  await waitFor('the dead letter', async () => {
    return (await http.ok('GET /queues/mail-dead/messages')).messages.length === 1;
  });
  await http.ok('POST /queues/mail-dead/messages', [{ value: 'without an origin' }]);
  const tab = await open('/queues?q=mail');
  await link(tab, 'mail').waitFor();
  await tab.check();
  await link(tab, 'mail').click();
  await link(tab, 'Dead letters').click();
  await tab.sees('rejected');
  await tab.sees(MARKUP);
  await tab.check();
  await tab.press('Redrive');
  await tab.sees('This moves the 2 available messages');
  await tab.press('Redrive');
  await tab.sees('Moved 1 message. 1 message could not move');
  const again = await http.ok('POST /queues/mail/receive?wait=10s');
  assert.is(again.messages[0].value, 'to ada');
  await tab.close();
});

test.run();
