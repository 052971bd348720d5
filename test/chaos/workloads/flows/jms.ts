/** ActiveMQ's Java client over OpenWire. JmsFlows.java has the clients. */
import { jmsArguments } from '../../../conformance/activemq/clients.js';
import { type FlowProtocol, TRANSACTION } from './flow-workload.js';
import { addJvm, javaSources } from './jvm.js';

export const jmsFlows: FlowProtocol = async (workload) => {
  const { cluster } = workload.options;
  const flows = [
    ...['jms-queue', 'jms-topic'].map((name) => workload.addFlow(name, { id: 'D1' })),
    ...cluster.nodeIds.map((node) => workload.addFlow(`jms-${node}`, TRANSACTION)),
  ];
  const urls = cluster.nodeIds
    .map((node) => cluster.address('openwire', node))
    .map(({ host, port }) => `tcp://${host}:${port}`);
  const jvm = await jmsArguments('6.3.3', javaSources('JmsFlows.java'));
  addJvm(workload, [...jvm, 'JmsFlows', ...urls], flows);
};
