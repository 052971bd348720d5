/** go-nsq's own tests, NSQ's tools, and the HTTP transcript on a real nsqd. time limit: 600 s */
import { join } from 'node:path';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { replay, TRANSCRIPT } from '../frontend/nsq/http/transcript.js';
import { writeCertificates } from '../support/certificates.js';
import { NSQ_TOOLS } from '../support/clients.js';
import { type CommandOptions, mustRun, runCommand } from '../support/command.js';
import { freeBasePort } from '../support/ports.js';
import { Program } from '../support/program.js';
import { missingCommand, testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';
import { REPOSITORY } from '../tidy/source-tree.js';

/** By listener. The other tests use no server, or certificates that the module does not ship. */
const GO_TESTS = {
  nsq: [
    ...['Consumer', 'ConsumerDeflate', 'ConsumerSnappy', 'ProducerConnection', 'ProducerPing'],
    ...['ProducerPublish', 'ProducerMultiPublish', 'ProducerPublishAsync'],
    ...['ProducerMultiPublishAsync', 'ProducerHeartbeat'],
  ],
  secure: ['ConsumerTLS', 'ConsumerTLSDeflate', 'ConsumerTLSSnappy'],
};

const missing = missingCommand('go', 'NSQ is built from its sources');
const goTest = testWith(missing, 'tool');
let cluster: TestCluster;

if (missing === null) {
  await mustRun(join(REPOSITORY, '.ci/fetch-nsq'), [NSQ_TOOLS], { timeoutMs: 400_000 });
  const plaintext = ['kafka', 'nsq', 'nsqHttp', 'nsqLookup'].map((name) => ({ name }));
  cluster = await startCluster({
    listeners: [...plaintext, { name: 'secure', protocol: 'nsq', tls: true }],
    tls: (await writeCertificates(tempDir())).tls,
  });
  test.after(() => cluster.close());
}

const address = (listener: string, nodeId: number) => `${cluster.brokersOf(listener)[nodeId - 1]}`;

async function run(tool: string, args: string[], options?: CommandOptions): Promise<string> {
  const { status, stdout, stderr } = await runCommand(join(NSQ_TOOLS, tool), args, options);
  assert.is(status, 0, stdout + stderr);
  return stdout;
}

goTest('nsqd gives the responses that the HTTP tests expect', async () => {
  const http = `127.0.0.1:${await freeBasePort(1)}`;
  const flags = [`--http-address=${http}`, '--tcp-address=127.0.0.1:0', `--data-path=${tempDir()}`];
  const nsqd = new Program([join(NSQ_TOOLS, 'nsqd'), ...flags], { onLine: console.log });
  await waitFor('nsqd', () => fetch(`http://${http}/ping`));
  await replay([http], TRANSCRIPT).finally(() => nsqd.kill('SIGKILL'));
});

goTest('to_nsq publishes, nsq_stat counts, and nsq_tail consumes through a lookup', async () => {
  const lines = Array.from({ length: 20 }, (_, i) => `line ${i}`);
  const input = `${lines.join('\n')}\n`;
  await run('to_nsq', ['--topic=lines', `--nsqd-tcp-address=${address('nsq', 1)}`], { input });
  await replay([address('nsqHttp', 2)], [['POST /channel/create?topic=lines&channel=c', '200']]);
  const channel = ['--topic=lines', '--channel=c'];
  const stat = [`--nsqd-http-address=${address('nsqHttp', 3)}`, '--count=2', '--interval=100ms'];
  assert.match(await run('nsq_stat', [...channel, ...stat]), /\| +20 +0 +20 /);
  const tail = ['-n=20', `--lookupd-http-address=${address('nsqLookup', 2)}`];
  const output = await run('nsq_tail', [...channel, ...tail]);
  assert.equal(output.trim().split('\n').sort(), lines.sort());
});

goTest('nsq_tail consumes on its default ephemeral channel', async () => {
  await replay([address('nsqHttp', 1)], [['POST /mpub?topic=tail', '200 OK', 'a\nb']]);
  const args = ['--topic=tail', '-n=2', `--nsqd-tcp-address=${address('nsq', 3)}`];
  assert.is(await run('nsq_tail', args), 'a\nb\n');
});

for (const [listener, names] of Object.entries(GO_TESTS)) {
  for (const name of names) {
    goTest(`go-nsq: Test${name}`, async () => {
      const env = {
        NSQD_ADDRESS: address(listener, 1),
        NSQD_HTTP_PORT: address('nsqHttp', 2).split(':')[1],
      };
      const output = await run('go-nsq.test', ['-test.v', `-test.run=^Test${name}$`], { env });
      assert.match(output, `--- PASS: Test${name} `);
    });
  }
}

test.run();
