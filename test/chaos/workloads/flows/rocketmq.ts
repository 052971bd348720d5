/** RocketMQ's Java client. RocketmqFlows.java has the clients. */
import { clientArguments } from '../../../conformance/rocketmq/clients.js';
import { LockChecker } from '../../history/locks.js';
import type { FlowProtocol } from './flow-workload.js';
import { addJvm, javaSources } from './jvm.js';

/** With the defaults of 20 s, a consumer would idle for most of a round. */
const PROPERTIES = {
  'rocketmq.client.rebalance.waitInterval': '2000',
  'rocketmq.client.rebalance.lockInterval': '2000',
};

export const rocketmqFlows: FlowProtocol = async (workload) => {
  const { cluster, progress, report } = workload.options;
  const { nodeIds } = cluster;
  for (const topic of ['ordered', 'scheduled', 'half']) {
    await cluster.createTopic(`rocketmq-${topic}`, nodeIds.length);
  }
  const scheduled = { id: 'D11', isOnce: true, isOrdered: true, appends: 'when-due' } as const;
  const flows = [
    workload.addFlow('rocketmq-half', { id: 'D7', isOnce: true, appends: 'when-checked' }),
    ...nodeIds.flatMap((node) => [
      workload.addFlow(`rocketmq-ordered-${node}`, { id: 'K5', isOrdered: true }),
      workload.addFlow(`rocketmq-scheduled-${node}`, scheduled),
    ]),
  ];
  const operations = new Map(
    nodeIds
      .flatMap((node) => [`rocketmq-locks-${node}`, `rocketmq-lookups-${node}`])
      .map((name) => [name, progress.operation(name, 'continues')]),
  );
  const locks = new LockChecker(report);
  const nameServers = nodeIds
    .map((node) => cluster.address('rocketmq', node))
    .map(({ host, port }) => `${host}:${port}`);
  const sources = javaSources('RocketmqFlows.java');
  const jvm = await clientArguments('5.5.0', sources, nameServers[0] as string, PROPERTIES);
  addJvm(workload, [...jvm, 'RocketmqFlows', ...nameServers], flows, (event, atMs, fields) => {
    const [name = '', client = '', requestedMs] = fields;
    if (event === 'granted') locks.granted(name, client, Number(requestedMs), atMs);
    if (event === 'releasing') locks.releasing(name, client);
    if (event === 'succeeded') operations.get(name)?.(Number(fields[1]));
    if (event === 'mismatch') report('K3', `a RocketMQ message id: ${fields.join(' ')}`);
    workload.counts['queue locks that changed hands'] = locks.transferCount;
  });
};
