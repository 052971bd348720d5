/** Publishes test messages in three ways, and records what the cluster has confirmed. */
import type { Prng } from '#src/base/prng.js';
import type { CheckResult, Client, ClientError } from '#src/queue-client/public-types.js';
import type { MessageHistory } from '../../history/deliveries.js';
import { post, TRANSIENT_STATUSES } from './http-calls.js';
import type { TestMessage, TestQueue } from './test-queue.js';

const GROUP = 'chaos.producers';
/** No half message expires, even if a clock jumps. */
const CHECKS = { checkAfter: '2s', checkInterval: '2s', checkLimit: 100, rollbackAfter: '168h' };

export class Producer {
  readonly #client: Client;
  readonly #urls: readonly string[];
  readonly #random: Prng;
  /** The result of the local transaction of each half message, by id. */
  readonly #transactions = new Map<string, { history: MessageHistory; result: CheckResult }>();

  constructor(client: Client, urls: readonly string[], random: Prng) {
    this.#client = client;
    this.#urls = urls;
    this.#random = random;
    // A check whose response fails is repeated.
    client.handleChecks(GROUP, ({ id }) => this.#decide(id), { onError: () => undefined });
  }

  /** lograft/client retries, so it needs the deduplication of the ordered queue. */
  async send({ name, isOrdered }: TestQueue, message: TestMessage): Promise<void> {
    const { body, options } = message;
    const sent = isOrdered
      ? await this.#client.send(name, body, options).catch(ignoreTransient)
      : await post<{ messages: { partition: number }[] }>(
          `${this.#random.pick(this.#urls)}/queues/${name}/messages`,
          [{ value: body, ...options }],
        ).then((response) => response?.messages[0]);
    if (sent === undefined) return;
    message.partition = sent.partition;
    message.history.confirmedMs = Date.now();
  }

  async sendHalf({ name }: TestQueue, { body, options, history }: TestMessage): Promise<void> {
    history.commitMs = Infinity;
    const half = await this.#client
      .prepare(GROUP, name, body, { ...options, ...CHECKS })
      .catch(ignoreTransient);
    const result = half !== undefined && this.#random.chance(0.6) ? 'commit' : 'rollback';
    this.#transactions.set(history.id, { history, result });
    // If the commit is never sent or is lost, a check must lead to it.
    if (result === 'commit') history.confirmedMs = Date.now();
    if (this.#random.chance(0.4)) return;
    this.#decide(history.id);
    await half?.[result]().catch(ignoreTransient);
  }

  #decide(id: string): CheckResult {
    const transaction = this.#transactions.get(id);
    if (transaction === undefined) return 'unknown';
    const { history, result } = transaction;
    if (result === 'commit' && history.commitMs === Infinity) history.commitMs = Date.now();
    return result;
  }
}

function ignoreTransient(error: ClientError): undefined {
  if (error.status !== null && !TRANSIENT_STATUSES.has(error.status)) throw error;
}
