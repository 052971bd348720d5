/**
 * The console in headless Chromium. A tab records console errors, uncaught exceptions, dialogs of
 * the browser and requests that leave loopback, so that any test fails on them.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import * as assert from 'uvu/assert';
import { testWith } from '../support/requires.js';

export const DESKTOP = { width: 1280, height: 800 };
export const PHONE = { width: 390, height: 800 };
/** Runs a script and loads an image, if a page ever treats it as markup. */
export const MARKUP = '<img src=x onerror=alert(1)><b>"&amp;\'</b>';

const WAIT_MS = 30_000;
const EXECUTABLE = ['chromium', 'chromium-browser', 'google-chrome']
  .map((name) => spawnSync('/bin/sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }))
  .find(({ status }) => status === 0)
  ?.stdout.trim();
const FLAGS = ['--disable-gpu', '--disable-quic', '--no-proxy-server'];
const AXE_PATH = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

type Violation = { id: string; impact: string; nodes: { html: string; failureSummary: string }[] };

/** Like uvu's `test`. Without Chromium it skips, or fails under CI. */
export const browserTest = testWith(
  EXECUTABLE === undefined ? 'chromium is not installed (apt-get install chromium)' : null,
);

let browser: Promise<Browser> | null = null;

/** A blank page in a context of its own. */
export async function openPage(options: BrowserContextOptions = {}): Promise<Page> {
  browser ??= chromium.launch({ executablePath: EXECUTABLE as string, args: FLAGS });
  const context = await (await browser).newContext({ viewport: DESKTOP, ...options });
  context.setDefaultTimeout(WAIT_MS);
  return context.newPage();
}

/** Call in `test.after`. */
export async function closeBrowser(): Promise<void> {
  await (await browser)?.close();
  browser = null;
}

export class ConsoleTab {
  readonly page: Page;
  readonly #baseUrl: string;
  readonly #errors: string[] = [];
  readonly #expected: RegExp[] = [];

  private constructor(page: Page, baseUrl: string) {
    this.page = page;
    this.#baseUrl = baseUrl;
    page.on('pageerror', (error) => this.#errors.push(`uncaught: ${error.stack ?? error}`));
    page.on('console', (message) => {
      if (message.type() !== 'error') return;
      this.#errors.push(`${message.text()} ${message.location().url}`);
    });
    page.on('dialog', (dialog) => {
      this.#errors.push(`the browser opened a dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on('request', (request) => {
      if (/^(blob:)?https?:\/\/(127\.0\.0\.1|localhost):/.test(request.url())) return;
      this.#errors.push(`outside request: ${request.url()}`);
    });
  }

  /** Opens a route, such as `/topics`, on a node, with empty storage. */
  static async open(
    baseUrl: string,
    route = '/',
    options: BrowserContextOptions = {},
  ): Promise<ConsoleTab> {
    const tab = new ConsoleTab(await openPage(options), baseUrl);
    await tab.go(route);
    return tab;
  }

  async go(route: string): Promise<void> {
    await this.page.goto(`${this.#baseUrl}/console#${route}`);
  }

  /** Chromium logs each failed request, for example `status of 403` or `ERR_CONNECTION_REFUSED`. */
  expectErrors(pattern: RegExp): void {
    this.#expected.push(pattern);
  }

  /** Waits until the text is visible. */
  async sees(text: string | RegExp): Promise<void> {
    await this.page.getByText(text).filter({ visible: true }).first().waitFor();
  }

  /** Presses a button: in the open dialog, if there is one. */
  async press(name: string): Promise<void> {
    const dialog = this.page.getByRole('dialog');
    const scope = (await dialog.count()) > 0 ? dialog : this.page;
    await scope.getByRole('button', { name, exact: true }).click();
  }

  async logIn(user: string, password: string): Promise<void> {
    await this.page.getByLabel('User', { exact: true }).fill(user);
    await this.page.getByLabel('Password').fill(password);
    await this.press('Log in');
  }

  /** No errors so far, no injected markup, no serious axe findings, and the page fits a phone. */
  async check(): Promise<void> {
    const { page } = this;
    // Evaluation by the debugger is exempt from the page's content security policy.
    if (await page.evaluate('typeof axe === "undefined"')) {
      await page.evaluate(readFileSync(AXE_PATH, 'utf8'));
    }
    const violations = await page.evaluate<Violation[]>(
      'axe.run({ resultTypes: ["violations"], preload: false }).then((r) => r.violations)',
    );
    const serious = violations
      .filter(({ impact }) => impact === 'serious' || impact === 'critical')
      .map(({ id, nodes }) => `${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`);
    assert.equal(serious, []);
    assert.is(await page.locator('img[src=x]').count(), 0, 'text became markup');
    const viewport = page.viewportSize() ?? DESKTOP;
    await page.setViewportSize(PHONE);
    const width = await page.evaluate<number>('document.documentElement.scrollWidth');
    await page.setViewportSize(viewport);
    assert.ok(width <= PHONE.width, `the page is ${width} pixels wide on a phone`);
    this.#assertNoErrors();
  }

  async close(): Promise<void> {
    await this.page.context().close();
    this.#assertNoErrors();
  }

  #assertNoErrors(): void {
    const isExpected = (error: string) => this.#expected.some((pattern) => pattern.test(error));
    assert.equal(
      this.#errors.filter((error) => !isExpected(error)),
      [],
    );
  }
}
