/**
 * Slow cases that share a file with the cases of `npm test`, which leaves them out.
 * `npm run conformance` runs every test file that imports this module, with all of its cases.
 */
import { test } from 'uvu';

export const hasSlowCases = process.env['TEST_SLOW_CASES'] === 'true';

export function slowTest(name: string, handler: () => Promise<void> | void): void {
  if (hasSlowCases) test(name, handler);
}
