/** STOMP transactions through each node with stompjs: some only send, and some also consume. */
import { Client, type IMessage, type IStompSocket } from '@stomp/stompjs';
import { TCPWrapper } from '@stomp/tcp-wrapper';
import type { Address } from '#src/config/listeners.js';
import {
  type FlowProtocol,
  PREFETCH,
  receive,
  type Session,
  TRANSACTION,
} from './flow-workload.js';

const ABORT_CHANCE = 0.15;

export const stompFlows: FlowProtocol = (workload) => {
  const { cluster, random } = workload.options;
  for (const node of cluster.nodeIds) {
    const flow = workload.addFlow(`stomp-${node}`, TRANSACTION);
    const [input, output] = [`/queue/${flow.name}-in`, `/queue/${flow.name}`];
    const own = cluster.address('stomp', node);
    const other = cluster.address('stomp', workload.nextNode(node));
    workload.addProducer(flow, async (session) => {
      const client = await open(own, session);
      await workload.keepSending(flow, session.signal, async (number) => {
        const { id, abort } = client.begin();
        for (const [part, destination] of [output, output, input].entries()) {
          send(client, id, destination, `${number} ${part}`);
        }
        if (!random.chance(ABORT_CHANCE)) return await commit(client, id);
        flow.aborted(number);
        abort();
        return 'aborted';
      });
    });
    workload.addClient(`mover of ${flow.name}`, async (session) => {
      const client = await open(other, session);
      subscribe(client, input, (message) => {
        const { id } = client.begin();
        message.ack({ transaction: id });
        send(client, id, output, message.body);
        void commit(client, id);
      });
    });
    let firstDeliveries = 0;
    workload.addConsumer(flow, async (session) => {
      subscribe(await open(other, session), output, (message) => {
        const isFirst = message.headers['redelivered'] !== 'true';
        receive(flow, message.body, isFirst ? firstDeliveries++ : null);
        message.ack();
      });
    });
  }
};

/** Any ERROR ends the session, which releases its messages. */
function open({ host, port }: Address, { end, onEnd }: Session): Promise<Client> {
  return new Promise((resolve) => {
    const client: Client = new Client({
      webSocketFactory: () => new TCPWrapper(host, port) as IStompSocket,
      reconnectDelay: 0,
      heartbeatIncoming: 0,
      heartbeatOutgoing: 0,
      discardWebsocketOnCommFailure: true,
      onConnect: () => resolve(client),
      onStompError: ({ headers }) => end(headers['message']),
      onWebSocketClose: () => end(),
    });
    client.activate();
    onEnd(() => client.deactivate({ force: true }));
  });
}

function subscribe(client: Client, queue: string, handle: (message: IMessage) => void): void {
  const headers = { ack: 'client-individual', 'activemq.prefetchSize': String(PREFETCH) };
  client.subscribe(queue, (message) => client.connected && handle(message), headers);
}

function send(client: Client, transaction: string, destination: string, body: string): void {
  client.publish({ destination, body, headers: { transaction, persistent: 'true' } });
}

/** stompjs cannot ask for the receipt of a COMMIT, so this writes the frame itself. */
function commit(client: Client, transaction: string): Promise<unknown> {
  return new Promise((resolve) => {
    client.watchForReceipt(transaction, resolve);
    client.webSocket?.send(`COMMIT\ntransaction:${transaction}\nreceipt:${transaction}\n\n\0`);
  });
}
