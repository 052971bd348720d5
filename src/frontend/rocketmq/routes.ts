/**
 * The cluster as RocketMQ's clients see it: one broker, whose master is the node that they asked.
 * The other nodes are its slaves. Consumers send heartbeats to slaves too, so they stay in their
 * groups when their own node fails. A draining node names its successor as the master.
 */
import type { NodeId } from '../../base/units.js';
import { formatAddress } from '../../config/addresses.js';
import { liveBrokers } from '../../control/image/image.js';
import type { ShardService } from '../../service/service.js';

export const CLUSTER_NAME = 'DefaultCluster';
export const BROKER_NAME = 'lograft';
/** Producers borrow its route for a topic that does not exist yet. */
export const DEFAULT_TOPIC = 'TBW102';
export const DEFAULT_TOPIC_QUEUES = 8;
export const READ_WRITE = 6;

export type MessageQueue = { topic: string; brokerName: string; queueId: number };

export function messageQueue(topic: string, queueId: number): MessageQueue {
  return { brokerName: BROKER_NAME, queueId, topic };
}

export function brokerData(service: ShardService, successors: readonly NodeId[]) {
  const broker = masterOnly(service);
  const { brokerAddrs } = broker;
  const others = otherAddresses(service);
  const successor = successors.find((nodeId) => others.has(nodeId));
  const shift = service.image().brokers.has(0) ? 1 : 0;
  for (const [nodeId, address] of others) {
    brokerAddrs[nodeId === successor ? 0 : nodeId + shift] = address;
  }
  return { broker, isRedirect: successor !== undefined };
}

/** Of the client's listener on the other live nodes. */
function otherAddresses(service: ShardService): Map<NodeId, string> {
  const { name } = service.session.listener;
  const addresses = new Map<NodeId, string>();
  for (const { nodeId, listeners } of liveBrokers(service.image())) {
    const listener = listeners?.find((each) => each.name === name);
    if (listener === undefined || nodeId === service.nodeId || service.isLost(nodeId)) continue;
    addresses.set(nodeId, formatAddress(listener.advertised.host, listener.advertised.port));
  }
  return addresses;
}

/** This node, without its slaves. */
export function masterOnly(service: ShardService) {
  const { host, port } = service.session.listener.advertised;
  const brokerAddrs: Record<number, string> = { 0: formatAddress(host, port) };
  return { cluster: CLUSTER_NAME, brokerName: BROKER_NAME, brokerAddrs };
}

export function routeData(broker: object, queues: number): object {
  const counts = { readQueueNums: queues, writeQueueNums: queues };
  return {
    brokerDatas: [broker],
    queueDatas: [{ brokerName: BROKER_NAME, ...counts, perm: READ_WRITE, topicSysFlag: 0 }],
    filterServerTable: {},
  };
}

/** Its keys are objects, which is not JSON, but is what RocketMQ's parser expects. */
export function offsetTable(entries: readonly (readonly [MessageQueue, unknown])[]): string {
  const pairs = entries.map((entry) => entry.map((part) => JSON.stringify(part)).join(':'));
  return `{"offsetTable":{${pairs.join(',')}}}`;
}
