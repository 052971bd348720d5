/** A cluster with ACLs, and HTTP requests to it as any of its users. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type Agent, type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import kafkajs, { type AclEntry, type Admin } from 'kafkajs';
import * as assert from 'uvu/assert';
import {
  ACL_OPERATIONS,
  type AclOperation,
  PATTERN_TYPES,
  PERMISSION_TYPES,
  type PermissionType,
  RESOURCE_TYPES,
  type ResourceType,
} from '#src/security/acl/acl-binding.js';
import { EitherCluster } from '../../../support/either-cluster.js';
import { tempDir } from '../../../support/temp-dir.js';
import { waitFor } from '../../../support/wait-for.js';

export type Acl = readonly [
  user: string,
  permission: PermissionType,
  operation: AclOperation,
  resource: ResourceType,
  name: string,
  host?: string,
];

export type CallOptions = {
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly node?: number;
  /** `open` has no authentication. */
  readonly listener?: 'http' | 'open';
  /** By default a request has a new connection, and so starts on the fast path. */
  readonly agent?: Agent;
  readonly localAddress?: string;
};

/** The fast path leaves every request with an Origin to Fastify. */
export const VIA_FASTIFY = { origin: 'http://localhost', host: 'localhost' };
const PASSWORD = 'a password for tests';

export class SecuredHttp {
  readonly #cluster: EitherCluster;
  readonly #admin: Admin;
  #markers = 0;

  private constructor(cluster: EitherCluster) {
    this.#cluster = cluster;
    this.#admin = new kafkajs.Kafka({
      brokers: cluster.brokers,
      sasl: { mechanism: 'plain', username: 'admin', password: PASSWORD },
      logLevel: kafkajs.logLevel.NOTHING,
    }).admin();
  }

  /** Two nodes, and the super user `admin` besides `users`. */
  static async start(users: readonly string[]): Promise<SecuredHttp> {
    const passwordFile = join(tempDir('users'), 'password');
    writeFileSync(passwordFile, PASSWORD, { mode: 0o600 });
    const config = {
      listeners: [
        { name: 'kafka', protocol: 'kafka', sasl: ['PLAIN'] },
        { name: 'http', protocol: 'http', sasl: ['PLAIN'] },
        { name: 'open', protocol: 'http' },
      ],
      authorization: { enabled: true, superUsers: ['User:admin'] },
      initialUsers: ['admin', 'marker', ...users].map((name) => ({ name, passwordFile })),
    };
    const settings = ['group.initial.rebalance.delay.ms=0'];
    const http = new SecuredHttp(await EitherCluster.start({ nodes: 2, config, settings }));
    await http.#admin.connect();
    return http;
  }

  async stop(): Promise<void> {
    await this.#admin.disconnect();
    await this.#cluster.close();
  }

  /** Resolves when both nodes enforce the ACLs. */
  async addAcls(...acls: Acl[]): Promise<void> {
    const topic = `marker-${++this.#markers}`;
    const all: Acl[] = [...acls, ['marker', 'ALLOW', 'DESCRIBE', 'TOPIC', topic]];
    const acl = all.map(([user, permission, operation, resource, name, host = '*']) => ({
      principal: `User:${user}`,
      host,
      permissionType: PERMISSION_TYPES[permission],
      operation: ACL_OPERATIONS[operation],
      resourceType: RESOURCE_TYPES[resource],
      resourceName: name,
      resourcePatternType: PATTERN_TYPES.LITERAL,
    }));
    await this.#admin.createAcls({ acl: acl as AclEntry[] });
    await this.#waitForStatus('marker', `GET /topics/${topic}`, 404);
  }

  /** Node N leads partition N - 1. Partition 0 has one record. */
  async createTopic(topic: string): Promise<void> {
    const replicaAssignment = [0, 1].map((partition) => ({ partition, replicas: [partition + 1] }));
    const configEntries = [{ name: 'retention.ms', value: '3600000' }];
    const topics = [{ topic, replicaAssignment, configEntries }];
    await this.#admin.createTopics({ topics, waitForLeaders: false });
    await this.#waitForStatus('admin', `GET /topics/${topic}/partitions/1/offsets`, 200);
    await this.json('admin', `POST /topics/${topic}/records?partition=0`, { body: { topic } });
  }

  /** `line` is a method and a path. Resolves with the response's body unread. */
  async open(
    user: string | null,
    line: string,
    options: CallOptions = {},
  ): Promise<IncomingMessage> {
    const { body, node = 1, listener = 'http', agent = false, localAddress } = options;
    const [method, path] = line.split(' ');
    const type = body === undefined ? {} : { 'content-type': 'application/json' };
    const headers = { ...type, ...options.headers };
    const auth = user === null ? null : `${user}:${PASSWORD}`;
    const address = this.#cluster.address(listener, node);
    const sent = request({ ...address, method, path, headers, auth, agent, localAddress });
    const [response] = await once(sent.end(JSON.stringify(body)), 'response');
    return response;
  }

  /** Reads the whole body, except that of an event stream. */
  async call(user: string | null, line: string, options: CallOptions = {}) {
    const response = await this.open(user, line, options);
    const [type] = (response.headers['content-type'] ?? '').split(';');
    const isEndless = type === 'text/event-stream';
    if (isEndless) response.destroy();
    return { status: response.statusCode ?? 0, type, text: isEndless ? '' : await text(response) };
  }

  async status(user: string | null, line: string, options?: CallOptions): Promise<number> {
    return (await this.call(user, line, options)).status;
  }

  /** The body of a request that must succeed. */
  async json(user: string, line: string, options?: CallOptions) {
    const response = await this.call(user, line, options);
    assert.ok(response.status < 300, `${line} as ${user}: ${response.text}`);
    return JSON.parse(response.text || 'null');
  }

  /** Returns the path of a new consumer instance. */
  async createConsumer(user: string, group: string, name: string): Promise<string> {
    const body = { name, 'auto.offset.reset': 'earliest' };
    await this.json(user, `POST /consumers/${group}`, { body });
    return `/consumers/${group}/instances/${name}`;
  }

  async #waitForStatus(user: string, line: string, status: number): Promise<void> {
    for (const node of this.#cluster.nodeIds) {
      await waitFor(line, async () => (await this.status(user, line, { node })) === status);
    }
  }
}
