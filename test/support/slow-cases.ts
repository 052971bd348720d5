/** Every case of a file runs in that file's tier. Do not use this in new tests. */
import { test } from 'uvu';

export const hasSlowCases = true;

export function slowTest(name: string, handler: () => Promise<void> | void): void {
  test(name, handler);
}
