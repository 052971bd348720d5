/**
 * Creates users and quotas through random nodes, and deletes some. In the end every node must show
 * each acknowledged change. A name with an unacknowledged change is not used or checked again.
 */
import { describeClientQuotasApi } from '#src/protocol/kafka/messages/describe-client-quotas.js';
import { ConnectionLost, type KafkaConnection } from '../../support/kafka-connection.js';
import { listUsers, setQuota, setUser, withConnection } from '../../support/security-admin.js';
import { sleep, waitFor } from '../../support/wait-for.js';
import type { Workload, WorkloadOptions } from './workload.js';

export class SecurityWorkload implements Workload {
  readonly topics = {};
  readonly #options: WorkloadOptions;
  /** Whether each name must exist. */
  readonly #acked = new Map<string, boolean>();
  #isStopped = false;

  constructor(options: WorkloadOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { random } = this.#options;
    for (let n = 0; !this.#isStopped; n++) {
      const name = `${random.pick(['user', 'quota'])}-${n}`;
      await this.#set(name, true);
      await sleep(200);
      if (this.#acked.has(name) && random.chance(0.5)) await this.#set(name, false);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async judge(): Promise<Record<string, number>> {
    const { cluster, report } = this.#options;
    for (const address of cluster.bootstrap) {
      // A node that acknowledges a change has applied all earlier ones.
      await waitFor(`a change through ${address}`, () => change(address, 'quota-last', true));
      const names = await withConnection(address, listNames);
      for (const [name, exists] of this.#acked) {
        if (names.has(name) !== exists)
          report('M1', `${name} is ${exists ? 'lost' : 'back'} on ${address}`);
      }
    }
    const kept = [...this.#acked.values()].filter(Boolean).length;
    return { 'users and quotas kept': kept, 'users and quotas deleted': this.#acked.size - kept };
  }

  async #set(name: string, exists: boolean): Promise<void> {
    const { cluster, random } = this.#options;
    if (await change(random.pick(cluster.bootstrap), name, exists)) this.#acked.set(name, exists);
    else this.#acked.delete(name);
  }
}

/** Returns whether the change was acknowledged. */
async function change(address: string, name: string, exists: boolean): Promise<boolean> {
  const send = (connection: KafkaConnection) =>
    name.startsWith('user')
      ? setUser(connection, name, exists)
      : setQuota(connection, { user: name }, 'max_connections', exists ? 1 : null);
  try {
    return (await withConnection(address, send)) === 'NONE';
  } catch (error) {
    if (error instanceof ConnectionLost) return false;
    throw error;
  }
}

async function listNames(connection: KafkaConnection): Promise<Set<unknown>> {
  const { entries } = await connection.request(describeClientQuotasApi, 1, {
    components: [],
    strict: false,
  });
  const quotas = (entries ?? []).map(({ entity }) => entity[0]?.entityName);
  return new Set([...quotas, ...(await listUsers(connection))]);
}
