/**
 * Creates users, quotas and ACLs through random nodes, and deletes some. In the end every node must
 * show each acknowledged change. A name with an unacknowledged change is not used or checked again.
 */
import { describeAclsApi } from '#src/protocol/kafka/messages/describe-acls.js';
import { describeClientQuotasApi } from '#src/protocol/kafka/messages/describe-client-quotas.js';
import { ANY_ACL } from '../../frontend/kafka/authorization/rules.js';
import { acl } from '../../support/acl.js';
import { ConnectionLost, type KafkaConnection } from '../../support/kafka-connection.js';
import {
  listUsers,
  setAcl,
  setQuota,
  setUser,
  withConnection,
} from '../../support/security-admin.js';
import { sleep, waitFor } from '../../support/wait-for.js';
import type { Workload, WorkloadOptions } from './workload.js';

export class SecurityWorkload implements Workload {
  readonly topics = {};
  readonly #options: WorkloadOptions;
  /** Whether each name must exist. */
  readonly #acked = new Map<string, boolean>();
  /** Records progress, by the node's address. */
  readonly #changed = new Map<string, (startMs: number) => void>();
  #isStopped = false;

  constructor(options: WorkloadOptions) {
    this.#options = options;
    for (const address of options.cluster.bootstrap) {
      const name = `security changes through ${address}`;
      this.#changed.set(address, options.progress.operation(name, 'either'));
    }
  }

  async run(): Promise<void> {
    const { random } = this.#options;
    for (let n = 0; !this.#isStopped; n++) {
      const name = `${random.pick(['user', 'quota', 'acl'])}-${n}`;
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
          report('M6', `${name} is ${exists ? 'lost' : 'back'} on ${address}`);
      }
    }
    const counts: Record<string, number> = {};
    for (const [name, exists] of this.#acked) {
      const event = `${name.split('-')[0]}s ${exists ? 'kept' : 'deleted'}`;
      counts[event] = (counts[event] ?? 0) + 1;
    }
    return counts;
  }

  async #set(name: string, exists: boolean): Promise<void> {
    const { cluster, random } = this.#options;
    const address = random.pick(cluster.bootstrap);
    const startMs = Date.now();
    this.#acked.delete(name);
    if (!(await change(address, name, exists))) return;
    this.#acked.set(name, exists);
    this.#changed.get(address)?.(startMs);
  }
}

/** Returns whether the change was acknowledged. */
async function change(address: string, name: string, exists: boolean): Promise<boolean> {
  const send = (connection: KafkaConnection) => {
    if (name.startsWith('user')) return setUser(connection, name, exists);
    if (name.startsWith('acl')) return setAcl(connection, acl('READ TOPIC', name), exists);
    return setQuota(connection, { user: name }, 'max_connections', exists ? 1 : null);
  };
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
  const { resources } = await connection.request(describeAclsApi, 3, ANY_ACL);
  const acls = resources.map(({ resourceName }) => resourceName);
  return new Set([...quotas, ...acls, ...(await listUsers(connection))]);
}
