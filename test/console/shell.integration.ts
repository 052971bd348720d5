/** The frame of the console: login, themes, the keyboard, and the move to another node. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';
import { browserTest, ConsoleTab, closeBrowser } from './browser.js';

const PASSWORD = 'pä:ss <b>';
let cluster: TestCluster;

test.before(async () => {
  const passwordFile = join(tempDir('users'), 'password');
  writeFileSync(passwordFile, PASSWORD, { mode: 0o600 });
  cluster = await startCluster({
    listeners: [{ name: 'kafka' }, { name: 'http', sasl: ['PLAIN'] }],
    authorization: { enabled: true, superUsers: ['User:ada'] },
    initialUsers: [{ name: 'ada', passwordFile }],
  });
  const headers = { authorization: `Basic ${Buffer.from(`ada:${PASSWORD}`).toString('base64')}` };
  for (const url of cluster.urls) {
    await waitFor('the user', async () => (await fetch(`${url}/whoami`, { headers })).ok);
  }
});
test.after(async () => {
  await closeBrowser();
  await cluster.close();
});

browserTest('a login keeps the deep link, and lasts until the logout', async () => {
  const tab = await ConsoleTab.open(cluster.urls[0] as string, '/nowhere?a=1');
  await tab.sees('Log in to lograft');
  await tab.check();
  tab.expectErrors(/status of 401/);
  await tab.logIn('ada', 'wrong');
  await tab.page.getByRole('alert').waitFor();
  await tab.logIn('ada', PASSWORD);
  await tab.sees('Page not found');
  assert.match(tab.page.url(), /#\/nowhere\?a=1$/);
  assert.equal(await tab.page.context().cookies(), []);
  await tab.page.reload();
  await tab.press('Log out');
  await tab.sees('Log in to lograft');
  assert.is(await tab.page.evaluate('sessionStorage.length'), 0);
  await tab.close();
});

browserTest('the theme follows the system until one is chosen, and keys navigate', async () => {
  const tab = await ConsoleTab.open(cluster.urls[0] as string, '/nowhere', { colorScheme: 'dark' });
  const { page } = tab;
  const scheme = () => page.evaluate('getComputedStyle(document.documentElement).colorScheme');
  await tab.logIn('ada', PASSWORD);
  await tab.sees('Page not found');
  assert.is(await scheme(), 'dark');
  await tab.check();
  await page.getByLabel('Theme').selectOption('light');
  await page.reload();
  await tab.sees('Page not found');
  assert.is(await scheme(), 'light');

  await page.keyboard.press('?');
  await tab.sees('Keyboard shortcuts');
  await page.keyboard.press('Escape');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await page.keyboard.type('gt');
  await page.waitForURL(/#\/topics$/);
  await tab.close();
});

browserTest('a login moves to another node when the one that served the page is dead', async () => {
  const url = (cluster.urls[0] as string).replace('127.0.0.1', 'localhost');
  const tab = await ConsoleTab.open(url, '/nowhere');
  await tab.sees('Log in to lograft');
  tab.expectErrors(/net::ERR_/);
  cluster.kill(1);
  await tab.logIn('ada', PASSWORD);
  await tab.sees(/now uses node [23]/);
  await tab.check();
  await tab.close();
});

test.run();
