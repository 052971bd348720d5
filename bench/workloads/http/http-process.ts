/** Runs one HTTP job in a child process. `result` settles after the process has exited. */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { FromWorker, HttpJob, ResultOf, ToWorker } from './http-jobs.js';

const WORKER = fileURLToPath(new URL('./http-worker.js', import.meta.url));

export class HttpProcess<J extends HttpJob> {
  readonly #child: ChildProcess;
  readonly result: Promise<ResultOf<J>>;

  /** `onWindow` is called when measuring begins, and when it ends. */
  constructor(job: J, onWindow: (isOpen: boolean) => void = () => undefined) {
    this.#child = fork(WORKER, { stdio: ['ignore', 2, 2, 'ipc'] });
    this.result = new Promise((resolve, reject) => {
      this.#child.once('error', reject);
      // 'close' follows 'exit', so this has no effect after a successful result.
      this.#child.once('close', (status, signal) =>
        reject(new Error(`the process of a ${job.kind} ended with ${signal ?? `exit ${status}`}`)),
      );
      this.#child.on('message', (message: FromWorker) => {
        if (message.kind === 'window') onWindow(message.isOpen);
        else this.#child.once('exit', () => resolve(message.result as ResultOf<J>));
      });
    });
    this.#send(job);
  }

  /** Ends the window now. */
  stop(): void {
    if (this.#child.connected) this.#send({ kind: 'stop' });
  }

  #send(message: ToWorker): void {
    this.#child.send(message);
  }
}
