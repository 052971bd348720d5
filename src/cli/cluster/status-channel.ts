/**
 * Status requests from a command to a node that it spawned, over the IPC channel between the two.
 * Starting a secured node therefore needs no credentials, and no listener has to be left open.
 */
import type { ChildProcess } from 'node:child_process';
import type { NodeStatus } from './node-status.js';

type Response = { readonly json: string } | { readonly error: string };

/** The node's side. Does nothing in a process without a channel. */
export function serveStatus(status: () => Promise<string>): void {
  // Sending fails if the command has exited, which does not concern the node.
  const respond = (response: Response) => process.send?.(response, () => undefined);
  process.on('message', (request) => {
    if (request !== 'status') return;
    status().then(
      (json) => respond({ json }),
      (error: Error) => respond({ error: error.message }),
    );
  });
}

/** Rejects if the node exits or does not respond in time. */
export function requestStatus(child: ChildProcess, timeoutMs: number): Promise<NodeStatus> {
  return new Promise((resolve, reject) => {
    const settle = (response: Response): void => {
      clearTimeout(timer);
      child.off('message', settle).off('disconnect', onExit);
      if ('json' in response) resolve(JSON.parse(response.json) as NodeStatus);
      else reject(new Error(response.error));
    };
    const onExit = () => settle({ error: 'it has exited' });
    const timer = setTimeout(() => settle({ error: 'it does not respond' }), timeoutMs);
    child.on('message', settle).on('disconnect', onExit);
    child.send('status', (error) => error && onExit());
  });
}
