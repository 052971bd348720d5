/** How accepted connections are spread over the shards. */
import { Acceptor, type AcceptorOptions } from '#src/broker/routing/acceptor.js';
import { test } from 'uvu';
import { defaultListeners, type Listener } from '#src/config/listeners.js';
import * as assert from 'uvu/assert';

test('alternating Kafka and HTTP connections each reach every shard', () => {
  const kafka: number[] = [];
  const http: number[] = [];
  const listeners = new Acceptor({
    shards: 2,
    sockets: { listen: (_: string, port: number) => ({ listenerId: port }) },
    onFirstClient: () => {},
    clientToShard: (shard: number, _fd: number, { protocol }: Listener) =>
      (protocol === 'kafka' ? kafka : http).push(shard),
  } as unknown as AcceptorOptions);
  const node = { host: '127.0.0.1', kafkaPort: 1, httpPort: 2 };
  listeners.listenForClients(defaultListeners({ ...node, advertisedHost: 'a', advertisedPort: 1 }));
  for (const [fd, port] of [1, 2, 1, 2].entries()) listeners.onAccepted(fd, port);
  assert.equal({ kafka, http }, { kafka: [0, 1], http: [0, 1] });
});

test.run();
