/** RocketMQ as a peer: a name server and one unreplicated broker in one JVM, on loopback only. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freeBasePort } from './free-ports.js';
import { launchJavaBroker } from './java.js';
import { confinedTo, fetchRocketmq } from './rocketmq-java.js';
import type { Cluster, Peer, Settings } from './system.js';

const HOST = '127.0.0.1';
/** Offsets from the name server's port. The broker also listens two ports below its own. */
const PORTS = { nameServer: 0, vip: 1, replication: 2, broker: 3 };
/** The collector of runbroker.sh. Its 8 GB of pre-touched heap would decide the memory figure. */
const JVM = ['-Xmx1G', '-XX:+UseG1GC'];
const OPENED = ['java.nio', 'sun.nio.ch', 'jdk.internal.ref'];

type Layout = {
  readonly directory: string;
  readonly port: number;
  readonly settings: Settings;
  readonly jvm: readonly string[];
};

export const rocketmqPeer: Peer = {
  name: 'rocketmq',
  label: 'RocketMQ 5.5.0, one broker',
  install: async () => void (await fetchRocketmq('broker')),
  topicConfigs: () => ({}),
  describe: () => 'unreplicated, synced to disk (SYNC_FLUSH)',
  launch: async (directory) => {
    const port = await freeBasePort(Object.values(PORTS));
    return launchRocketmq({ directory, port, settings: { flushDiskType: 'SYNC_FLUSH' }, jvm: JVM });
  },
};

/** `bootstrap` is the name server. */
export async function launchRocketmq({ directory, port, settings, jvm }: Layout): Promise<Cluster> {
  const home = await fetchRocketmq('broker');
  const nameServer = `${HOST}:${port}`;
  const args = [
    ...jvm,
    ...confinedTo(directory, nameServer),
    ...OPENED.map((name) => `--add-opens=java.base/${name}=ALL-UNNAMED`),
    ...['-cp', `${join(home, 'classes')}:${join(home, 'libs/*')}`, 'RocketmqPeer'],
    writeSettings(join(directory, 'namesrv.properties'), { bindAddress: HOST, listenPort: port }),
    writeSettings(join(directory, 'broker.properties'), {
      brokerName: 'broker-a',
      namesrvAddr: nameServer,
      bindAddress: HOST,
      brokerIP1: HOST,
      brokerIP2: HOST,
      listenPort: port + PORTS.broker,
      haListenPort: port + PORTS.replication,
      // Otherwise a send that has waited for 200 ms fails, which a busy machine can cause.
      brokerFastFailureEnable: false,
      ...settings,
    }),
  ];
  return launchJavaBroker(directory, { host: HOST, port }, args);
}

function writeSettings(file: string, settings: object): string {
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(file, lines.join(''));
  return file;
}
