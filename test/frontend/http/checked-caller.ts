/** Calls the nodes of a cluster in turn, and checks each response against the OpenAPI document. */
import * as assert from 'uvu/assert';
import type { TestCluster } from '#src/testing/start-cluster.js';
import { responseChecker } from './response-schemas.js';

export async function checkedCaller({ urls }: Pick<TestCluster, 'urls'>) {
  const checkResponse = responseChecker(await (await fetch(`${urls[0]}/openapi.json`)).json());
  let requestCount = 0;

  /** `line` is a method and a path. Without a `type`, the body is sent as JSON. */
  async function call(line: string, body?: unknown, type?: string) {
    const [method, path] = line.split(' ') as [string, string];
    const url = new URL(`${urls[requestCount++ % urls.length]}${path}`);
    const content = {
      headers: { 'content-type': type ?? 'application/json' },
      body: type === undefined ? JSON.stringify(body) : (body as string),
    };
    const response = await fetch(url, { method, ...(body === undefined ? {} : content) });
    const { status, headers } = response;
    const text = await response.text();
    const json = text === '' ? null : JSON.parse(text);
    const [responseType = ''] = headers.get('content-type')?.split(';') ?? [];
    if (status !== 204) checkResponse(method, url.pathname, { status, type: responseType, json });
    return { status, text, json };
  }

  async function ok(...request: Parameters<typeof call>) {
    const { status, text, json } = await call(...request);
    assert.ok(status < 300, `${request[0]}: ${text}`);
    return json;
  }

  return { call, ok, nextUrl: () => urls[requestCount % urls.length] };
}
