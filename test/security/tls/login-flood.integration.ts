/** TLS connections that never log in displace each other, but no client that has logged in. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { tlsDialer } from '#src/client/tls.js';
import { framed, request } from '../../frontend/kafka/raw-socket.js';
import { Peer } from '../../native/socket-kit.js';
import { writeCertificates } from '../../support/certificates.js';
import { TestCluster } from '../../support/cluster.js';
import { tempDir } from '../../support/temp-dir.js';
import { waitFor } from '../../support/wait-for.js';

const PATIENT = { timeoutMs: 30_000 };

test('Kafka and HTTP sessions outlast 600 idle connections', async () => {
  const { tls, ca } = await writeCertificates(tempDir(), [1]);
  const passwordFile = `${tempDir()}/password`;
  writeFileSync(passwordFile, 'secret', { mode: 0o600 });
  const secured = { tls: true, sasl: ['PLAIN'] };
  const cluster = await TestCluster.start({
    nodes: 1,
    config: {
      tls: { cert: tls.cert, key: tls.key },
      initialUsers: [{ name: 'ada', passwordFile }],
      listeners: [
        { name: 'kafka' },
        { name: 'http', ...secured },
        { name: 'secure', protocol: 'kafka', ...secured },
      ],
    },
  });
  await cluster.createTopic('orders', 1);
  const dial = tlsDialer({ ca: ca.cert });
  const open = async (listener: string) => {
    const peer = new Peer(dial(cluster.address(listener)));
    await once(peer.socket, 'secureConnect');
    return peer;
  };
  const [kafka, http] = [await open('secure'), await open('http')];
  kafka.send(framed(request(17, 0, 1, Buffer.from('\0\x05PLAIN'))));
  kafka.send(framed(Buffer.from('\0ada\0secret')));
  http.socket.write(
    'POST /topics/orders/records HTTP/1.1\r\nhost: localhost\r\ncontent-type: text/plain\r\n' +
      `authorization: Basic ${btoa('ada:secret')}\r\ncontent-length: 1\r\n\r\nx`,
  );
  await waitFor('the write', () => http.received.includes('HTTP/1.1 20'), PATIENT);
  const idle: Peer[] = [];
  while (idle.length < 600) idle.push(await open('secure'));
  await waitFor('the deadline', () => idle.every(({ isEnded }) => isEnded), PATIENT);
  assert.equal([kafka.isEnded, http.isEnded], [false, false]);
  await cluster.down();
});

test.run();
