// Preloaded into every Node process and worker thread of a test run; see contained-error-gate.ts.
// It loads nothing of lograft, so old releases and other programs run as they do without it.
'use strict';

const { subscribe } = require('node:diagnostics_channel');

/** In the message of an exception that a test causes on purpose. */
const EXPECTED = 'injected by a test';
const REPORTS_PER_THREAD_MAX = 20;

let reports = 0;

subscribe('lograft:contained-error', ({ domain, stack }) => {
  const file = process.env.TEST_CONTAINED_ERRORS;
  if (!file || stack.includes(EXPECTED) || reports === REPORTS_PER_THREAD_MAX) return;
  reports += 1;
  // Synchronous, because the test may kill this process next.
  require('node:fs').appendFileSync(file, `${JSON.stringify({ domain, stack })}\n`);
});
