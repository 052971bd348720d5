/** The pages for exchanges, connections, users and ACLs, on a cluster with logins and ACLs. */
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { amqpFixture, closeOf } from '../frontend/amqp/fixture.js';
import { tempDir } from '../support/temp-dir.js';
import { browserTest, ConsoleTab, closeBrowser, MARKUP } from './browser.js';

const passwordFile = join(tempDir(), 'password');
writeFileSync(passwordFile, 'secret', { mode: 0o600 });
const amqp = amqpFixture(test, {
  nodes: 1,
  listeners: [
    { name: 'kafka' },
    { name: 'http', sasl: ['PLAIN'] },
    { name: 'amqp', sasl: ['PLAIN'] },
  ],
  authorization: { enabled: true, superUsers: ['User:admin'] },
  initialUsers: ['admin', 'nobody'].map((name) => ({ name, passwordFile })),
});
const ADMIN = { username: 'admin', password: 'secret' };

test.after(closeBrowser);

async function openAs(user: string, route: string): Promise<ConsoleTab> {
  const tab = await ConsoleTab.open(amqp.cluster.urls[0] as string, route);
  await tab.logIn(user, 'secret');
  return tab;
}

/** Opens a dialog, and fills its fields by their labels. */
async function fill(
  tab: ConsoleTab,
  button: string,
  fields: Record<string, string>,
): Promise<void> {
  await tab.press(button);
  for (const [label, value] of Object.entries(fields)) {
    await tab.page.getByRole('dialog').getByLabel(label, { exact: true }).fill(value);
  }
}

function seesRows({ page }: ConsoleTab, count: number): Promise<void> {
  return page.locator(`tbody tr:nth-child(${count}):last-child`).waitFor();
}

browserTest('an exchange is created, bound, unbound and deleted', async () => {
  await (await amqp.channel(0, ADMIN)).assertQueue('jobs');
  const tab = await openAs('admin', '/exchanges');
  await fill(tab, 'Create exchange', { Name: MARKUP });
  await tab.press('Create');
  const link = tab.page.getByRole('link', { name: MARKUP });
  await link.waitFor();
  await tab.check();
  await link.click();
  const Arguments = JSON.stringify({ [MARKUP]: 1 });
  await fill(tab, 'Add binding', { 'Destination name': 'jobs', 'Routing key': MARKUP, Arguments });
  await tab.press('Bind');
  assert.is(
    await tab.page.getByRole('link', { name: 'jobs' }).getAttribute('href'),
    '#/queues/jobs',
  );
  await tab.check();
  await tab.press(`Unbind jobs from ${MARKUP}, key ${MARKUP}`);
  await tab.press('Unbind');
  await tab.sees('No bindings');
  await tab.press('Delete exchange');
  await tab.press('Delete');
  await tab.sees('amq.topic');
  assert.is(await link.count(), 0);
  await tab.close();
});

browserTest('connections are paged, searched and closed', async () => {
  const { port } = new URL(`tcp://${amqp.cluster.brokers[0]}`);
  const sockets = Array.from({ length: 52 }, () => connect(Number(port), '127.0.0.1'));
  const rabbit = await amqp.connect(0, ADMIN, { clientProperties: { connection_name: MARKUP } });
  const tab = await openAs('admin', '/connections?protocol=kafka');
  await tab.sees('52 connections');
  await tab.press('Next');
  await seesRows(tab, 2);
  for (const socket of sockets) socket.destroy();
  await tab.go('/connections?q=onerror');
  await tab.sees(MARKUP);
  await tab.check();
  const closed = closeOf(rabbit);
  await tab.page.getByRole('button', { name: /^Close 127/ }).click();
  await tab.press('Close connection');
  assert.is((await closed).code, 320);
  await tab.close();
});

browserTest('a user without permissions is told what is missing', async () => {
  const tab = await openAs('nobody', '/users');
  tab.expectErrors(/status of 403/);
  await tab.sees('DESCRIBE permission on the cluster');
  await tab.go('/exchanges');
  await tab.sees('No visible exchanges');
  await tab.close();
});

browserTest(
  'a user gets the ACLs of a preset, and an administrator is warned of a lockout',
  async () => {
    const tab = await openAs('admin', '/users');
    const passwords = { 'New password': 'néw', 'Repeat the password': 'néw' };
    await tab.sees('Authentication is off');
    await fill(tab, 'Create user', { Name: MARKUP, ...passwords });
    await tab.press('Create');
    await tab.page.getByRole('link', { name: `ACLs of ${MARKUP}` }).click();
    await fill(tab, 'Add ACLs', { Topic: 'orders' });
    await tab.press('Add');
    await tab.sees('Added 3 ACLs');
    await tab.press(`Remove ALLOW CREATE on orders for User:${MARKUP}`);
    await tab.press('Remove');
    await seesRows(tab, 2);
    await tab.check();

    await tab.go('/users');
    await fill(tab, 'Change password of admin', passwords);
    await tab.press('Change password');
    await tab.sees('Changed the password');
    tab.expectErrors(/status of 409/);
    await tab.press('Delete admin');
    await tab.press('Delete');
    await tab.sees('would lock you out');
    await tab.check();
    tab.expectErrors(/status of 401/);
    await tab.page.getByLabel('Lock me out').check();
    await tab.press('Delete');
    await tab.page.getByRole('button', { name: 'Log in' }).waitFor();
    await tab.close();
  },
);

test.run();
