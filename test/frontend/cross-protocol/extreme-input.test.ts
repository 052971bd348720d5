/** One seed of `extreme-input.ts`. */
import { test } from 'uvu';
import { runExtremeInput } from './extreme-input.js';

test('extreme input arrives through every protocol, or is refused', () => runExtremeInput(1, 1));

test.run();
