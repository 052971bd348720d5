/** Runs one load generator job in a child process. `result` always settles. */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { JobResult } from '#src/loadgen/jobs.js';
import type { FromGenerator, Job, ToGenerator } from './jobs.js';

const GENERATOR = fileURLToPath(new URL('./generator.js', import.meta.url));

export class GeneratorProcess {
  readonly #child: ChildProcess;
  readonly #onWindow: (isOpen: boolean) => void;
  readonly result: Promise<JobResult>;

  /** `onWindow` is called when measuring begins, and when it ends. */
  constructor(job: Job, onWindow: (isOpen: boolean) => void) {
    this.#onWindow = onWindow;
    this.#child = fork(GENERATOR, { stdio: ['ignore', 2, 2, 'ipc'] });
    this.result = new Promise((resolve, reject) => {
      this.#child.once('error', reject);
      this.#child.once('exit', (status, signal) =>
        reject(new Error(`the generator ended with ${signal ?? `exit ${status}`}`)),
      );
      this.#child.on('message', (message: FromGenerator) => {
        if (message.kind === 'window') this.#onWindow(message.isOpen);
        else if (message.kind === 'result') resolve(message.result);
        else reject(new Error(`the generator failed: ${message.message}`));
      });
    });
    this.#send({ kind: 'job', job });
  }

  notifyKilled(): void {
    this.#send({ kind: 'killed' });
  }

  #send(message: ToGenerator): void {
    this.#child.send(message);
  }
}
