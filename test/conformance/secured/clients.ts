/** Four clients of a secured deployment. Each has a user, a topic and a group with its name. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BROKERS, type Deployment, WAIT } from '../../packages/deployment.js';
import { hostName } from '../../packages/named-hosts.js';
import { Child } from '../../support/child.js';
import { JavaDriver } from '../drivers/java.js';

export const PASSWORD = 'correct-horse-battery';
const KAFKAJS = fileURLToPath(new URL('./kafkajs-client.js', import.meta.url));

export type Client = {
  /** `nodeId` is a running node, for a client that does not discover them. */
  write(value: string, nodeId: number): Promise<unknown>;
  read(nodeId: number): Promise<readonly unknown[]>;
  close?(): Promise<unknown>;
};

export const CLIENTS: Record<string, (cluster: Deployment) => Promise<Client>> = {
  async kcat(cluster) {
    const kcat = ['kcat', '-F', configOf(cluster, 'client.properties', 'kcat')];
    const consumer = start(cluster, [
      ...kcat,
      '-G',
      'kcat',
      '-X',
      'auto.offset.reset=earliest',
      '-Eu',
      'kcat',
    ]);
    // kcat buffers its input, so each record needs a process.
    const write = (value: string) =>
      cluster.exec('clients', [
        'sh',
        '-c',
        'echo "$0" | "$@"',
        value,
        ...kcat,
        '-PE',
        '-t',
        'kcat',
      ]);
    return { write, read: async () => [...new Set(consumer.lines)], close: () => consumer.kill() };
  },

  async kafkajs(cluster) {
    const child = start(cluster, [process.execPath, KAFKAJS, BROKERS, caOf(cluster), 'kafkajs']);
    child.send(PASSWORD);
    const write = (value: string) => {
      child.send(value);
      return child.line(new RegExp(`^${value}$`), WAIT.timeoutMs);
    };
    return { write, read: async () => [...new Set(child.lines)], close: () => child.kill() };
  },

  async java(cluster) {
    const driver = new JavaDriver([BROKERS], {
      java: cluster.hosts.on('clients', ['java']),
      configFile: configOf(cluster, 'java.properties', 'java'),
    });
    const producer = await driver.producer({ transactionalId: 'java' });
    return {
      write: async (value) => {
        await producer.begin();
        await producer.send('java', [[null, value]]);
        await producer.commit();
      },
      read: async () => (await driver.read('java', 'read_committed')).map(([, , value]) => value),
      close: () => driver.close(),
    };
  },

  async curl(cluster) {
    const options = ['-f', '--retry', '5', '-u', `curl:${PASSWORD}`];
    return {
      write: (value, id) => curl(cluster, id, '/topics/curl/records', ...options, '-d', value),
      read: async (id) => {
        const page = await curl(
          cluster,
          id,
          '/topics/curl/partitions/0/records?offset=0',
          ...options,
        );
        return JSON.parse(page).records.map(({ value }: { value: string }) => value);
      },
    };
  },
};

export function curl(cluster: Deployment, nodeId: number, path: string, ...args: string[]) {
  const command = ['curl', '-sS', '--noproxy', '*', '--cacert', caOf(cluster), ...args];
  return cluster.exec('clients', [...command, `https://${hostName(nodeId)}:9293${path}`]);
}

function caOf(cluster: Deployment): string {
  return join(cluster.operatorFolder, 'certs/ca.crt');
}

/** A copy of the administrator's client config, for another user. */
export function configOf({ operatorFolder }: Deployment, name: string, user: string): string {
  const read = (file: string) => readFileSync(join(operatorFolder, file), 'utf8');
  const text = read(name)
    .replace('certs/ca.crt', join(operatorFolder, 'certs/ca.crt'))
    .replace(read('admin.password').trim(), PASSWORD);
  const path = join(operatorFolder, `user-${user}.properties`);
  writeFileSync(path, text.replace(/(username="?)admin/, `$1${user}`));
  return path;
}

function start(cluster: Deployment, command: readonly string[]): Child {
  const [file, ...args] = cluster.hosts.on('clients', command);
  return new Child(file, args);
}
