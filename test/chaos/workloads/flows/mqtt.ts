/**
 * Persistent mqtt.js sessions, with QoS 2 in both directions through each node, and one pair with
 * QoS 1. A client resumes on the next node when a fault closes its connection, and returns to its
 * own node after the fault.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { PassThrough } from 'node:stream';
import { MqttClient } from 'mqtt';
import { sleep } from '../../../support/wait-for.js';
import { type FlowProtocol, type FlowWorkload, PREFETCH, receive } from './flow-workload.js';

const RETRY_MS = 200;

type ClientOptions = {
  readonly clientId: string;
  readonly home: number;
  readonly protocolVersion: 4 | 5;
  readonly isConsumer: boolean;
};

export const mqttFlows: FlowProtocol = (workload) => {
  for (const node of workload.options.cluster.nodeIds) addFlow(workload, 2, node);
  addFlow(workload, 1, 1);
};

function addFlow(workload: FlowWorkload, qos: 1 | 2, node: number): void {
  const name = `mqtt-qos${qos}-${node}`;
  const flow = workload.addFlow(name, { id: 'Q2', isOnce: qos === 2, isOrdered: true });
  const [own, other] = node % 2 === 0 ? ([4, 5] as const) : ([5, 4] as const);
  workload.addTask(async (signal) => {
    const subscriber = open(workload, signal, {
      clientId: `consumer of ${name}`,
      home: workload.nextNode(node),
      protocolVersion: other,
      isConsumer: true,
    });
    let deliveries = 0;
    subscriber.on('message', (_topic, payload) => receive(flow, payload, deliveries++));
    const clientId = `producer of ${name}`;
    const options = { clientId, home: node, protocolVersion: own, isConsumer: false };
    const publisher = open(workload, signal, options);
    const publish = (number: number) => publisher.publishAsync(name, String(number), { qos });
    const retry = async (step: () => Promise<unknown>): Promise<void> => {
      for (; !signal.aborted; await sleep(RETRY_MS)) {
        try {
          return void (await step());
        } catch (error) {
          workload.noteError(clientId, error);
        }
      }
    };
    void retry(() => subscriber.subscribeAsync(name, { qos })).then(() =>
      retry(() => workload.keepSending(flow, signal, publish)),
    );
    await once(signal, 'abort');
  });
}

function open(workload: FlowWorkload, signal: AbortSignal, options: ClientOptions): MqttClient {
  const { clientId, home, protocolVersion, isConsumer } = options;
  const isAway = (): boolean => isConsumer && workload.mode.areConsumersAway;
  let node = home;
  const dial = () => {
    if (isAway()) return new PassThrough().destroy();
    node = workload.mode.mayFailOver ? workload.nextNode(node) : home;
    return connect({ ...workload.options.cluster.address('mqtt', node), noDelay: true });
  };
  const client = new MqttClient(dial, {
    clientId,
    protocolVersion,
    clean: false,
    properties: { sessionExpiryInterval: 3_600, receiveMaximum: PREFETCH },
    resubscribe: false,
    reconnectPeriod: RETRY_MS,
    reconnectOnConnackError: true,
  });
  client.on('error', (error) => workload.noteError(clientId, error));
  client.on('connect', () => workload.noteError(`${clientId}, last connect`, `node ${node}`));
  workload.onMode(({ mayFailOver }) => {
    if (isAway() || (!mayFailOver && node !== home)) client.stream.destroy();
  });
  signal.addEventListener('abort', () => client.end(true));
  return client;
}
