/** A client for the management API. */
import type { TestCluster } from '#src/testing/start-cluster.js';

export function managementApi(
  fixture: { readonly cluster: TestCluster },
  credentials = 'guest:guest',
) {
  const authorization = `Basic ${Buffer.from(credentials).toString('base64')}`;
  /** `line` is a method and a path below /api. */
  const call = async (line: string, body?: unknown) => {
    const [method = '', path] = line.split(' ');
    const response = await fetch(`http://${fixture.cluster.brokersOf('amqpHttp')[0]}/api${path}`, {
      method,
      headers: { authorization, 'content-type': 'application/json' },
      body: JSON.stringify(body) ?? null,
    });
    return { status: response.status, json: JSON.parse((await response.text()) || 'null') };
  };
  return {
    call,
    get: async (path: string) => (await call(`GET ${path}`)).json,
    status: async (line: string, body?: unknown) => (await call(line, body)).status,
  };
}
