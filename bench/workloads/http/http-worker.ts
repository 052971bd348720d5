/**
 * Entry point of an HTTP job's process, which keeps it independent of other jobs and of sampling.
 */
import type { FromWorker, ToWorker } from './http-jobs.js';
import { runDrain } from './drain.js';

function send(message: FromWorker): void {
  process.send?.(message);
}

// The parent has received the result or has exited.
process.once('disconnect', () => process.exit());

const stopping = new AbortController();
const onWindow = (isOpen: boolean): void => send({ kind: 'window', isOpen });

process.on('message', async (message: ToWorker) => {
  if (message.kind === 'stop') {
    stopping.abort();
    return;
  }
  const parts = { onWindow, stop: stopping.signal };
  const isLoad = message.kind === 'load';
  // autocannon takes long to load, and a reader does without.
  const result = isLoad
    ? await (await import('./load.js')).runLoad(message, parts)
    : await runDrain(message, parts);
  send({ kind: 'result', result });
  process.disconnect();
});
