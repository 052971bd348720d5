/** Retries and failover of lograft/client, against servers that misbehave on cue. */
import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type ClientOptions, createClient } from '#src/queue-client/create-client.js';
import { Endpoint } from '#src/queue-client/endpoint.js';

type Step = (response: ServerResponse) => void;

const servers: Server[] = [];
const at = (offset: number) => ({ partition: 0, offset });
const reset: Step = (response) => response.destroy();

function respond(status: number, json: object): Step {
  return (response) => response.writeHead(status).end(JSON.stringify(json));
}

/** Two servers that share one script, whose last step repeats. */
async function scripted(steps: readonly Step[], options: Partial<ClientOptions> = {}) {
  const requests: { node: number; ids: string[]; authorization: string | undefined }[] = [];
  const urls: string[] = [];
  for (const node of [1, 2]) {
    const server = createServer(async (request, response) => {
      const ids = JSON.parse((await text(request)) || '[]').map(({ id }: { id: string }) => id);
      const count = requests.push({ node, ids, authorization: request.headers.authorization });
      (steps[count - 1] ?? steps.at(-1))?.(response);
    });
    servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    urls.push(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  }
  return { client: createClient({ urls, ...options }), requests, urls };
}

test.after(() => {
  for (const server of servers) server.close().closeAllConnections();
});

test('a retry goes to the next node with only the unacknowledged ids', async () => {
  const partial = respond(503, { code: 'TIMED_OUT', messages: [null, at(7)] });
  const { client, requests } = await scripted([
    reset,
    partial,
    respond(200, { messages: [at(8)] }),
  ]);
  const sent = await client.sendMany('q', [{ value: 'a' }, { value: 'b' }]);
  const [a, b] = sent.map(({ id }) => id);
  assert.not.equal(a, b);
  assert.equal(sent, [
    { id: a, ...at(8) },
    { id: b, ...at(7) },
  ]);
  assert.equal(
    requests.map(({ ids }) => ids),
    [[a, b], [a, b], [a]],
  );
  assert.not.equal(requests[0]?.node, requests[1]?.node);
});

test('a hung node is left within the time limit', async () => {
  const steps = [() => {}, respond(200, { messages: [at(0)] })];
  const { client } = await scripted(steps, { timeoutMs: 6_000 });
  assert.is((await client.send('q', 'a')).offset, 0);
});

test('an aborted poll gets a response that arrived while the process was stalled', async () => {
  const stopping = new AbortController();
  const respondAndStall: Step = (response) => {
    respond(200, { messages: [at(0)] })(response);
    stopping.abort();
    setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_050));
  };
  const { urls } = await scripted([respondAndStall]);
  const poll = { method: 'POST', path: '/', body: '', authorization: null, timeoutMs: 30_000 };
  const endpoint = new Endpoint(urls[0] as string, undefined);
  assert.equal(await endpoint.request({ ...poll, signal: stopping.signal }), { messages: [at(0)] });
});

test('a permanent error is not retried, and lists what is unsent', async () => {
  const refusal = respond(413, { code: 'MESSAGE_TOO_LARGE', messages: [at(0), null] });
  const { client, requests } = await scripted([refusal], { token: async () => 'abc' });
  const error = await client.sendMany('q', [{ value: 1 }, { value: 2 }]).catch((thrown) => thrown);
  assert.equal([error.code, error.status], ['MESSAGE_TOO_LARGE', 413]);
  assert.equal(error.unsent, [{ value: 2, id: requests[0]?.ids[1] }]);
  assert.equal(
    requests.map(({ authorization }) => authorization),
    ['Bearer abc'],
  );
});

test('a success from another kind of server is no acknowledgement', async () => {
  const { client } = await scripted([respond(200, {})]);
  assert.is(await client.send('q', 'a').catch(({ code }) => code), 'BAD_RESPONSE');
});

test('an arbitrary POST is not repeated, and a closed client sends nothing', async () => {
  const { client, requests } = await scripted([reset]);
  assert.is(
    await client.request('POST', '/queues/q/purge').catch(({ code }) => code),
    'ECONNRESET',
  );
  await client.close();
  assert.is(await client.send('q', 'a').catch(({ code }) => code), 'CLOSED');
  assert.is(requests.length, 1);
});

test('invalid arguments are named before anything is sent', async () => {
  const { client, requests } = await scripted([reset]);
  assert.throws(() => createClient({ url: '' } as never), /unknown option url/);
  assert.throws(() => createClient({ urls: 'no-scheme' }), /must look like http/);
  assert.throws(() => createClient({ urls: [], username: 'ada' }), /username and password/);
  assert.throws(() => client.work('q', () => {}, { concurrency: 0 }), /concurrency is 0/);
  const failureOf = (sent: Promise<unknown>) => sent.then(String, String);
  assert.match(await failureOf(client.send('q', 1, { delay: Number.NaN })), 'delay is NaN');
  assert.match(await failureOf(client.send('q', 1, { deliverAt: new Date('') })), 'Invalid Date');
  assert.match(await failureOf(client.send('q', undefined)), 'type undefined');
  assert.equal(requests, []);
});

test.run();
