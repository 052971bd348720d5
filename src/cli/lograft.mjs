#!/usr/bin/env node
/**
 * The `lograft` executable. It must exist before the build, because npx links it only once.
 */
import { existsSync } from 'node:fs';

const main = new URL('../../dist/bundle/main.js', import.meta.url);
if (existsSync(main)) await import(main.href);
else {
  console.error('lograft: it is not built yet\n  wait for `npm start`, or run `npm run build`');
  process.exitCode = 1;
}
