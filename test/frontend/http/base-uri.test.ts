/** The base URL of links, behind port mappings and reverse proxies. */
import type { IncomingHttpHeaders } from 'node:http';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { baseUriOf } from '#src/frontend/http/base-uri.js';

const ADVERTISED = 'http://node1:9293';
const CASES: readonly [IncomingHttpHeaders, string][] = [
  [{}, ADVERTISED],
  [{ host: 'localhost:18082' }, 'http://localhost:18082'],
  [{ host: '[::1]:81' }, 'http://[::1]:81'],
  [{ host: 'compose_node_1' }, 'http://compose_node_1'],
  [{ host: 'a/b' }, ADVERTISED],
  [{ host: 'a:99999' }, ADVERTISED],
  [{ host: 'a', 'x-forwarded-proto': 'https', 'x-forwarded-port': '443' }, 'https://a'],
  [{ host: 'a:1', 'x-forwarded-host': 'b, c', 'x-forwarded-port': '81' }, 'http://b:81'],
  [{ host: 'a:81', 'x-forwarded-port': '80' }, 'http://a:81'],
  [{ host: 'a', forwarded: 'for=x;Host="b:81";proto=https, host=c' }, 'https://b:81'],
  [{ host: 'a', 'x-forwarded-prefix': '/kafka/' }, 'http://a/kafka'],
  [{ host: 'a', 'x-forwarded-prefix': '//b', 'x-forwarded-host': 'u@b' }, 'http://a'],
];

for (const [headers, expected] of CASES) {
  test(JSON.stringify(headers), () => assert.is(baseUriOf(headers, ADVERTISED), expected));
}

test.run();
