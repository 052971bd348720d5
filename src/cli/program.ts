/**
 * Path of the CLI entry point, so that child processes run the same installation. Valid in both
 * `dist/cli` and `dist/bundle`.
 */
import { fileURLToPath } from 'node:url';

export const PROGRAM = fileURLToPath(new URL('./main.js', import.meta.url));
