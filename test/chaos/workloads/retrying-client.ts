/** Routes requests to leaders and coordinators, and repeats them until the result is final. */
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { KafkaClient } from '../../support/kafka-client.js';
import { ConnectionLost } from '../../support/kafka-connection.js';
import type { Send } from '../../support/transaction-requests.js';
import { sleep } from '../../support/wait-for.js';
import { CoordinatorLink } from '../watchers/coordinator-link.js';

const TRANSACTION_KEY_TYPE = 1;
const RESPONSE_MS = 3_000;
const BACKOFF_MS = 30;
/** Longer than any fault lasts. */
const RETRY_MS_MAX = 120_000;
/** The right node is busy, so there is no need to look for another. */
const BUSY = ['CONCURRENT_TRANSACTIONS', 'UNSTABLE_OFFSET_COMMIT'];
const RETRIABLE = new Set<unknown>([
  ...BUSY,
  ...Object.values(ERROR)
    .map(errorInfo)
    .filter((info) => info.isRetriable)
    .map((info) => info.name),
]);

export class RetryingClient {
  readonly #leaders: KafkaClient;
  readonly #coordinators: Record<'transaction' | 'group', CoordinatorLink>;

  /** `id` names both the transaction and the group. */
  constructor(bootstrap: readonly string[], topics: readonly string[], id: string) {
    this.#leaders = new KafkaClient(bootstrap, topics, id);
    this.#coordinators = {
      transaction: new CoordinatorLink(bootstrap, id, TRANSACTION_KEY_TYPE),
      group: new CoordinatorLink(bootstrap, id),
    };
  }

  readonly send: Send = async (to, api, version, body) => {
    const connection = await (typeof to === 'string'
      ? this.#coordinators[to].open()
      : this.#leaders.connectionTo(this.#leaders.leaderOf(to.topic, 0)?.nodeId ?? -1));
    if (connection === null) throw new ConnectionLost(`no ${to} coordinator`);
    return connection.request(api, version, body, RESPONSE_MS);
  };

  /** Repeats an attempt that loses its connection or returns the name of a retriable error. */
  async retry<T>(attempt: () => Promise<T | string>): Promise<T | string> {
    const deadlineMs = performance.now() + RETRY_MS_MAX;
    for (;;) {
      const result = await attempt().catch((error: unknown) => {
        if (error instanceof ConnectionLost) return 'NETWORK_EXCEPTION';
        throw error;
      });
      if (!RETRIABLE.has(result)) return result;
      if (performance.now() > deadlineMs) throw new Error(`${attempt} keeps failing: ${result}`);
      await sleep(BACKOFF_MS);
      if (BUSY.includes(result as string)) continue;
      for (const link of Object.values(this.#coordinators)) link.close();
      await this.#leaders.tryRefresh();
    }
  }

  close(): Promise<void> {
    for (const link of Object.values(this.#coordinators)) link.end();
    return this.#leaders.close();
  }
}
