/** The cost of security: encryption, ACLs, and connections that never authenticate. */
import { createAcls } from '#src/client/acl-admin.js';
import { KafkaClient } from '#src/client/client.js';
import type { AclBinding } from '#src/security/acl/acl-binding.js';
import { describeTopic, retry } from '../peers/kafka-calls.js';
import type { Cluster, Protection, System } from '../peers/system.js';
import { IDLE_CONNECTION_METRICS, measureIdleConnections } from './idle-connections.js';
import { CPU_PER_MILLION, RECORD_RATE } from './measured-run.js';
import { BULK, KIB_64, SIXTEEN, openLoad } from './produce.js';
import {
  type Metric,
  meanOf,
  type Prepared,
  type RunOutcome,
  type Size,
  type Workload,
} from './workload.js';

const ID = 'SEC';
const ACLS = 1_000;
const CONNECTIONS = 1_000;
const COMMON = { id: ID, durability: 'cached' } as const;

const RELATIVE_CPU: Metric = {
  name: 'CPU per request, of the baseline',
  unit: '%',
  better: 'lower',
};
const BASELINE_CPU: Metric = { ...CPU_PER_MILLION, name: 'baseline CPU per million requests' };

export const SECURITY_WORKLOADS: readonly Workload[] = [
  {
    ...COMMON,
    name: 'produce-64k-tls',
    key: 'SEC-tls',
    title: '64 KiB batches with TLS and SCRAM, and mutual TLS between nodes',
    metrics: BULK,
    prepare: (system, size) =>
      onOwnCluster(system, 'tls-scram', (own) => openLoad(own, ID, 'cached', KIB_64, size)),
  },
  {
    ...COMMON,
    name: 'acls-1000',
    key: 'SEC-acl',
    title: `one 1 KiB record per request with ${ACLS} ACLs, against no authorization`,
    metrics: [RELATIVE_CPU, CPU_PER_MILLION, BASELINE_CPU, RECORD_RATE],
    isAlone: true,
    prepare: prepareAcls,
  },
  {
    ...COMMON,
    name: 'unauthenticated-1000',
    key: 'SEC-idle',
    title: `${CONNECTIONS} idle TLS connections to one node that never log in`,
    metrics: IDLE_CONNECTION_METRICS,
    isAlone: true,
    prepare: async (system, size) => ({
      run: () => runIdle(system, size),
      close: () => Promise.resolve(),
    }),
  },
];

async function onOwnCluster(
  system: System,
  protection: Protection | undefined,
  prepare: (own: System) => Promise<Prepared>,
): Promise<Prepared> {
  const own = system.withSettings({}, protection);
  try {
    return { ...(await prepare(own)), system: own, close: () => own.stop() };
  } catch (error) {
    await own.stop();
    throw error;
  }
}

/** Both clusters are new and unencrypted, so that nothing else hides the cost of the check. */
async function prepareAcls(system: System, size: Size): Promise<Prepared> {
  const load = (own: System) => openLoad(own, ID, 'cached', SIXTEEN, size);
  const guarded = await onOwnCluster(system, 'acls', async (own) => {
    await addAcls(await own.cluster());
    return load(own);
  });
  const open = await onOwnCluster(system, undefined, load);
  return {
    ...guarded,
    warm: async (ms) => {
      await open.warm?.(ms);
      return (await guarded.warm?.(ms)) as RunOutcome;
    },
    run: () => compareCpu(open, guarded),
    close: () => open.close().finally(guarded.close),
  };
}

/** The symmetric order cancels a steady drift of the machine. */
async function compareCpu(open: Prepared, guarded: Prepared): Promise<RunOutcome> {
  const without = [await open.run()];
  const withAcls = [await guarded.run(), await guarded.run()];
  without.push(await open.run());
  const [baseline, cpu] = [meanOf(without, CPU_PER_MILLION), meanOf(withAcls, CPU_PER_MILLION)];
  const values = {
    [RELATIVE_CPU.name]: (100 * cpu) / baseline,
    [CPU_PER_MILLION.name]: cpu,
    [BASELINE_CPU.name]: baseline,
    [RECORD_RATE.name]: meanOf(withAcls, RECORD_RATE),
  };
  return { values, faults: [...without, ...withAcls].flatMap(({ faults }) => faults) };
}

/** Every rule names either the load's principal or its topic. Only the last one admits it. */
async function addAcls({ bootstrap }: Cluster): Promise<void> {
  const grant: AclBinding = {
    resourceType: 'TOPIC',
    resourceName: 'bench-',
    patternType: 'PREFIXED',
    principal: 'User:ANONYMOUS',
    host: '*',
    operation: 'ALL',
    permissionType: 'ALLOW',
  };
  const others = Array.from({ length: ACLS - 1 }, (_, i): AclBinding => {
    if (i % 3 === 0) return { ...grant, resourceName: `other-${i}-`, permissionType: 'DENY' };
    if (i % 3 === 1) return { ...grant, resourceName: `other-${i}`, patternType: 'LITERAL' };
    return { ...grant, principal: `User:user-${i}` };
  });
  const client = new KafkaClient({ bootstrap });
  await createAcls(client, [...others, grant]).finally(() => client.close());
  await retry('the ACLs to be enforced', async () => {
    const outcome = await describeTopic(bootstrap, 'other-0-denied').then(() => 'allowed', String);
    if (!outcome.includes('AUTHORIZATION_FAILED')) throw new Error(outcome);
  });
}

/** Each run needs a new cluster, because a node reuses the memory that an earlier run freed. */
async function runIdle(system: System, size: Size): Promise<RunOutcome> {
  const own = system.withSettings({}, 'tls-scram');
  try {
    return await measureIdleConnections(await own.cluster(), CONNECTIONS, size.idleMs);
  } finally {
    await own.stop();
  }
}
