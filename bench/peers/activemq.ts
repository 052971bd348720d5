/** ActiveMQ Classic as a peer: one unreplicated broker with KahaDB, on loopback only. */
import { join } from 'node:path';
import type { Address } from '#src/client/address.js';
import { activemqProperties, fetchActivemq } from './activemq-java.js';
import { freeBasePort } from './free-ports.js';
import { launchJavaBroker } from './java.js';
import type { Cluster, Peer } from './system.js';

const HOST = '127.0.0.1';
/** Offsets from the first port, in the launcher's order. */
const PORTS = { openwire: 0, stomp: 1, mqtt: 2 };
/** The heap of ActiveMQ's own start script. */
const JVM = ['-Xms64M', '-Xmx1G'];

type Layout = {
  readonly directory: string;
  readonly port: number;
  readonly jvm: readonly string[];
};

export const activemqPeer: Peer = {
  name: 'activemq',
  label: 'ActiveMQ 6.3.3, one broker',
  install: async () => void (await fetchActivemq('broker')),
  topicConfigs: () => ({}),
  describe: () => 'unreplicated, synced to disk (KahaDB)',
  launch: async (directory) => {
    const port = await freeBasePort(Object.values(PORTS));
    return launchActivemq({ directory, port, jvm: JVM });
  },
};

export function activemqAddress({ bootstrap }: Cluster, protocol: keyof typeof PORTS): Address {
  return { host: HOST, port: (bootstrap[0] as Address).port + PORTS[protocol] };
}

export async function launchActivemq({ directory, port, jvm }: Layout): Promise<Cluster> {
  const home = await fetchActivemq('broker');
  const args = [
    ...jvm,
    ...activemqProperties(),
    ...['-cp', `${join(home, 'classes')}:${join(home, 'libs/*')}`, 'ActivemqPeer', directory],
    ...Object.values(PORTS).map((offset) => String(port + offset)),
  ];
  return launchJavaBroker(directory, { host: HOST, port }, args);
}
