/**
 * Requests from a command to a node that it spawned, over the IPC channel between the two. Starting
 * a secured node therefore needs no credentials, and no listener has to be left open.
 */
import type { ChildProcess } from 'node:child_process';
import type { StartupProgress } from '../../broker/admin/node-status.js';
import type { RunningBroker } from '../../broker/broker.js';
import type { NodeStatus } from './node-status.js';

type Request = 'status' | 'progress';
type Response =
  | { readonly request: Request; readonly json: string }
  | { readonly request: Request; readonly error: string };

const POLL_MS_MIN = 20;
const POLL_MS_PER_REPLICA = 0.02;

/** The node's side. Does nothing in a process without a channel. */
export function serveStatus(broker: RunningBroker): void {
  // Sending fails if the command has exited, which does not concern the node.
  const respond = (response: Response) => process.send?.(response, () => undefined);
  process.on('message', (request) => {
    if (request !== 'status' && request !== 'progress') return;
    const pending =
      request === 'status' ? broker.status('kafka') : broker.progress().then(JSON.stringify);
    pending.then(
      (json) => respond({ request, json }),
      (error: Error) => respond({ request, error: error.message }),
    );
  });
}

/** Lists every replica, so poll {@link requestProgress} instead where that suffices. */
export function requestStatus(child: ChildProcess, timeoutMs: number): Promise<NodeStatus> {
  return call(child, 'status', timeoutMs);
}

export function requestProgress(child: ChildProcess, timeoutMs: number): Promise<StartupProgress> {
  return call(child, 'progress', timeoutMs);
}

/** The pause between polls. A node with many replicas takes long to start, so it grows. */
export function pollIntervalMs(openReplicas: number): number {
  return Math.max(POLL_MS_MIN, openReplicas * POLL_MS_PER_REPLICA);
}

/** Rejects if the node exits or does not respond in time. */
function call<T>(child: ChildProcess, request: Request, timeoutMs: number): Promise<T> {
  return new Promise((resolve, reject) => {
    const settle = (response: Response): void => {
      // A late response to an earlier request may be of the other kind.
      if (response.request !== request) return;
      clearTimeout(timer);
      child.off('message', settle).off('disconnect', onExit);
      if ('json' in response) resolve(JSON.parse(response.json) as T);
      else reject(new Error(response.error));
    };
    const onExit = () => settle({ request, error: 'it has exited' });
    const timer = setTimeout(() => settle({ request, error: 'it does not respond' }), timeoutMs);
    child.on('message', settle).on('disconnect', onExit);
    child.send(request, (error) => error && onExit());
  });
}
