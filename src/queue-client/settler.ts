/** Settles receipts. Equal settlements of one event loop iteration share a request. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Duration } from './public-types.js';
import { RequestError } from './request-error.js';
import type { Transport } from './transport.js';

export type Settlement = {
  readonly action: 'ack' | 'release' | 'reject' | 'extend';
  readonly delay?: Duration | undefined;
  readonly reason?: string | undefined;
  readonly lease?: number;
};

type Batch = { readonly receipts: string[]; readonly results: Promise<readonly string[]> };

export class Settler {
  readonly #transport: Transport;
  readonly #path: string;
  readonly #subscription: string | undefined;
  /** Bounded by the worker's concurrency. */
  readonly #batches = new Map<string, Batch>();

  constructor(transport: Transport, path: string, subscription: string | undefined) {
    this.#transport = transport;
    this.#path = path;
    this.#subscription = subscription;
  }

  /** Resolves to false if the lease had ended. */
  async settle(receipt: string, settlement: Settlement): Promise<boolean> {
    const key = JSON.stringify(settlement);
    let batch = this.#batches.get(key);
    if (batch === undefined) {
      const receipts: string[] = [];
      const results = nextTurn().then(() => {
        this.#batches.delete(key);
        return this.#send(receipts, settlement);
      });
      batch = { receipts, results };
      this.#batches.set(key, batch);
    }
    const index = batch.receipts.push(receipt) - 1;
    return (await batch.results)[index] === 'ok';
  }

  async #send(receipts: readonly string[], { action, ...options }: Settlement) {
    const subscription = this.#subscription;
    try {
      const { results } = await this.#transport.call<{ results: string[] }>({
        path: `${this.#path}/${action}`,
        body: (retry) => ({ subscription, receipts, retry, ...options }),
        // A renewal has to leave a hung node before the lease ends.
        timeoutMs: options.lease,
      });
      return results;
    } catch (error) {
      if (!(error instanceof RequestError) || error.status !== 409) throw error;
      return error.problem['results'] as string[];
    }
  }
}
