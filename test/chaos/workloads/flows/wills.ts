/**
 * mqtt.js devices with a retained will "offline", which publish a retained "online" on each
 * connection and reconnect to the next node. New subscribers on every node read their status.
 */
import { connect, type IClientOptions, type MqttClient } from 'mqtt';
import { sleep, waitFor } from '../../../support/wait-for.js';
import { Presence } from '../../history/presence.js';
import type { FlowProtocol, FlowWorkload, Session } from './flow-workload.js';

const DEVICES = 24;
/** Every so many devices, one drops its connections by itself. */
const UNSTABLE_EVERY = 4;
const LIFE_MS_MAX = 10_000;
const READ_PAUSE_MS = 1_000;
const RETAINED = { qos: 1, retain: true } as const;

type Device = {
  readonly topic: string;
  readonly presence: Presence;
  /** When its first "online" was confirmed. From then on it has a retained message. */
  knownMs: number;
  /** The start of the latest read that found it offline. */
  offlineMs: number;
};

export const willFlows: FlowProtocol = (workload) => {
  const { cluster, report } = workload.options;
  const devices = Array.from({ length: DEVICES }, (_, index): Device => {
    const topic = `devices/${index}`;
    return { topic, presence: new Presence(topic, report), knownMs: Infinity, offlineMs: 0 };
  });
  workload.counts['reconnects of devices'] = 0;
  for (const [index, device] of devices.entries()) addDevice(workload, device, index);
  for (const node of cluster.nodeIds) addReader(workload, devices, node);
};

/** Device 0 stays away after each connection until its will has been read. */
function addDevice(workload: FlowWorkload, device: Device, index: number): void {
  const { counts, options } = workload;
  const { topic, presence } = device;
  const published = index === 0 ? options.progress.operation('wills', 'either') : null;
  let node = workload.nextNode(index);
  let connections = 0;
  let droppedMs = 0;
  workload.addClient(topic, async (session) => {
    if (published !== null) {
      while (device.offlineMs < droppedMs && !session.signal.aborted) await sleep(100);
      published(droppedMs);
    }
    const number = connections++;
    node = workload.nextNode(node);
    session.onEnd(() => presence.closed(number));
    const client = await open(workload, node, session, {
      clientId: topic,
      clean: index % 3 !== 1,
      will: { topic, payload: Buffer.from(`offline ${number}`), ...RETAINED },
    });
    presence.accepted(number);
    await client.publishAsync(topic, `online ${number}`, RETAINED);
    presence.online(number, Date.now());
    device.knownMs = Math.min(device.knownMs, Date.now());
    if (number > 0) counts['reconnects of devices'] = (counts['reconnects of devices'] ?? 0) + 1;
    if (index % UNSTABLE_EVERY !== 0) return;
    if (index > 0) await sleep(options.random.int(0, LIFE_MS_MAX), null, session);
    droppedMs = Date.now();
    session.end('it drops the connection');
  });
}

function addReader(workload: FlowWorkload, devices: readonly Device[], node: number): void {
  const name = `retained messages through node ${node}`;
  const read = workload.options.progress.operation(name, 'continues');
  workload.addClient(name, async (session) => {
    await sleep(READ_PAUSE_MS);
    const startMs = Date.now();
    const client = await open(workload, node, session, {});
    const missing = new Set(devices.filter(({ knownMs }) => knownMs < startMs));
    client.on('message', (topic, payload, { retain }) => {
      const device = devices.find((each) => each.topic === topic);
      if (device === undefined || !retain) return;
      device.presence.read(String(payload), startMs);
      if (String(payload).startsWith('offline')) device.offlineMs = startMs;
      missing.delete(device);
    });
    await client.subscribeAsync('devices/+');
    await waitFor('every retained message', () => missing.size === 0 || session.signal.aborted);
    if (missing.size === 0) read(startMs);
    session.end('it has read all');
  });
}

/** The session ends without a DISCONNECT. */
function open(
  workload: FlowWorkload,
  node: number,
  { end, onEnd }: Session,
  options: IClientOptions,
): Promise<MqttClient> {
  const address = workload.options.cluster.address('mqtt', node);
  const client = connect({ ...address, ...options, keepalive: 5, reconnectPeriod: 0 });
  client.on('error', end).on('close', end);
  onEnd(() => client.end(true));
  return new Promise((resolve) => client.once('connect', () => resolve(client)));
}
