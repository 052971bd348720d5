/** Links over real sockets: greeting, messages with file ranges, refusals, a peer that dies. */
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SocketLayer } from '#src/native/sockets.js';
import type { Append, RaftMessage } from '#src/raft/messages.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestNode, until, withNodes } from './test-node.js';

const RANGE = { path: '', readBuffered: () => null, filePosition: 0, baseOffset: 0, nextOffset: 9 };

const GROUP = { topicId: 'dG9waWN0b3BpY3RvcGljdA', partition: 0 };
const MiB = 1024 * 1024;

function heartbeat(from: TestNode, to: TestNode): RaftMessage {
  return {
    type: 'heartbeat',
    from: { nodeId: from.hello.nodeId, directoryId: from.hello.directoryId },
    to: { nodeId: to.hello.nodeId, directoryId: to.hello.directoryId },
    term: 3,
    round: 1,
    commit: { offset: 5, marks: 1 },
    remembered: 0,
    isQuiet: false,
  };
}

test('two nodes connect in either start order and exchange messages', async () => {
  const [one, two] = [new TestNode(1), new TestNode(2)] as const;
  await withNodes([one, two], async () => {
    one.meet(two);
    two.meet(one);
    await until(() => one.links.isUp(2) && two.links.isUp(1), 'up');
    assert.ok(one.links.send(2, GROUP, heartbeat(one, two), []));
    assert.is(two.wantedTurns, 0);
    assert.ok(two.links.sendControl(1, { kind: 'hello', n: 2 ** 40 }));
    assert.is(two.wantedTurns, 1, 'it leaves with a turn, whoever said it, and not with a tick');
    one.links.flush();
    two.links.flush();
    await until(() => two.messages.length === 1 && one.controls.length === 1, 'messages');
    assert.equal(two.messages[0]?.message, heartbeat(one, two));
    assert.equal(one.controls[0], { kind: 'hello', n: 2 ** 40 });
  });
});

test('an append carries its batches as a file range behind the header', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'lograft-links-'));
  const path = join(folder, 'segment');
  const bytes = Buffer.alloc(300_000, 'x');
  bytes.write('first');
  writeFileSync(path, bytes);
  const fd = openSync(path, 'r');
  const [one, two] = [new TestNode(1), new TestNode(2)] as const;
  await withNodes([one, two], async () => {
    one.meet(two);
    two.meet(one);
    await until(() => one.links.isUp(2), 'up');
    const from = { offset: 0, marks: 1 };
    const to = { offset: 9, marks: 1 };
    const length = bytes.length;
    const message: Append = {
      ...heartbeat(one, two),
      type: 'append',
      prevEpoch: 3,
      prevPosition: from,
      slices: [{ kind: 'batches', from, to, epoch: 3, byteLength: length }],
    } as Append;
    const range = { ...RANGE, fd, length };
    assert.ok(one.links.send(2, GROUP, message, [range]));
    one.links.flush();
    await until(() => two.messages.length === 1, 'append');
    assert.ok(two.messages[0]?.payload.subarray(0, length).equals(bytes));
  });
  closeSync(fd);
  rmSync(folder, { recursive: true });
});

test('a message for another directory id is not sent', async () => {
  const [one, two] = [new TestNode(1), new TestNode(2)] as const;
  await withNodes([one, two], async () => {
    one.meet(two);
    two.meet(one);
    await until(() => one.links.isUp(2), 'up');
    const message = heartbeat(one, two);
    const to = { nodeId: 2, directoryId: 'the one before' };
    assert.not.ok(one.links.send(2, GROUP, { ...message, to }, []));
  });
});

test('a dead peer is noticed at once, and found again when it is back', async () => {
  const one = new TestNode(1);
  let two = new TestNode(2);
  const nodes = [one];
  await withNodes(nodes, async () => {
    one.meet(two);
    two.meet(one);
    await until(() => one.links.isUp(2), 'up');
    two.die();
    const diedMs = performance.now();
    await until(() => !one.links.isUp(2), 'down');
    assert.ok(performance.now() - diedMs < 500);
    assert.not.ok(one.links.send(2, GROUP, heartbeat(one, two), []));
    two = new TestNode(2, 'c', 'second');
    nodes.push(two);
    two.meet(one);
    await until(() => one.links.isUp(2), 'up again');
    assert.equal(one.log, ['up 2 first', 'down 2', 'up 2 second']);
  });
});

test('a copy of a node is refused while the original is alive', async () => {
  const [one, two, copy] = [
    new TestNode(1),
    new TestNode(2),
    new TestNode(2, 'c', 'copy'),
  ] as const;
  await withNodes([one, two, copy], async () => {
    one.meet(two);
    two.meet(one);
    await until(() => one.links.isUp(2), 'up');
    copy.meet(one);
    await until(() => copy.log.length > 0, 'an answer to the copy');
    assert.equal(copy.log, ['refused 1 copied-directory']);
    assert.ok(two.links.isUp(1));
    two.die();
    await until(() => copy.links.isUp(1), 'the copy, when it is the only one');
    assert.equal(one.log, ['up 2 first', 'down 2', 'up 2 copy']);
  });
});

test('a silent link is closed within two seconds of ticks', async () => {
  const [one, two] = [new TestNode(1), new TestNode(2)] as const;
  await withNodes([one, two], async () => {
    one.meet(two);
    two.meet(one);
    await until(() => one.links.isUp(2) && two.links.isUp(1), 'up');
    // Beats go on until nothing is missing.
    two.stopClock();
    await new Promise((resolve) => setTimeout(resolve, 60));
    one.stopClock();
    await two.passTicks(7);
    assert.equal(two.log, ['up 1 first'], 'some silence is nothing yet');
    await two.passTicks(20);
    assert.equal(two.log, ['up 1 first', 'silent 1'], 'told once');
    one.links.tick();
    one.links.tick();
    await until(() => two.messages.length === 0 && one.log.length > 0, 'a beat');
    await new Promise((resolve) => setTimeout(resolve, 20));
    await two.passTicks(9);
    assert.equal(two.log, ['up 1 first', 'silent 1', 'silent 1'], 'heard in between, told again');
    await two.passTicks(30);
    assert.ok(two.log.includes('down 1'), 'forty ticks are the end');
  });
});

test('a handshake times out and is retried', async () => {
  let dials = 0;
  const mute = createServer((socket) => {
    dials += 1;
    // It reads, so that it sees the end of each.
    socket.resume();
  });
  await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
  const two = new TestNode(2);
  two.stopClock();
  await withNodes([two], async () => {
    const { port } = mute.address() as AddressInfo;
    two.links.setPeers([{ nodeId: 1, host: '127.0.0.1', port, shards: 1 }]);
    await two.passTicks(100);
    assert.ok(dials >= 3, `${dials} dials in a hundred ticks`);
  });
  await new Promise((resolve) => mute.close(resolve));
});

test('another cluster is refused, and the refusal is reported once', async () => {
  const [one, two] = [new TestNode(1, 'one'), new TestNode(2, 'two')] as const;
  await withNodes([one, two], async () => {
    one.meet(two);
    two.meet(one);
    await until(() => two.log.length > 0, 'refusal');
    await new Promise((resolve) => setTimeout(resolve, 100));
    assert.equal(two.log, ['refused 1 other-cluster']);
    assert.not.ok(one.links.isUp(2));
    assert.is(two.links.status()[0]?.refusal, 'other-cluster');
  });
});

test('a node that learns its cluster id drops links into other clusters', async () => {
  const [one, two] = [new TestNode(1, null), new TestNode(2, 'two')] as const;
  await withNodes([one, two], async () => {
    one.meet(two);
    two.meet(one);
    await until(() => one.links.isUp(2), 'up');
    one.links.setClusterId('one');
    assert.not.ok(one.links.isUp(2));
  });
});

test('a link uses the highest common version, or is refused', async () => {
  const newer = new TestNode(3, 'c', 'first', { lowest: 5, highest: 7 });
  const both = new TestNode(2, 'c', 'first', { lowest: 3, highest: 5 });
  const older = new TestNode(1, 'c', 'first', { lowest: 3, highest: 3 });
  await withNodes([newer, both, older], async () => {
    newer.meet(both, older);
    both.meet(newer, older);
    older.meet(newer, both);
    await until(() => both.links.isUp(1) && both.links.isUp(3), 'up');
    const versions = both.links.status().map(({ nodeId, version }) => `${nodeId}: ${version}`);
    assert.equal(versions.sort(), ['1: 3', '3: 5']);
    await until(() => newer.log.includes('refused 1 other-version'), 'refusal');
    assert.not.ok(newer.links.isUp(1));
  });
});

test('a connection without a valid greeting is closed', async () => {
  const one = new TestNode(1);
  const closed: string[] = [];
  const raw: SocketLayer = new SocketLayer({
    frameBytesMax: MiB,
    outboundBytesMax: MiB,
    handler: {
      onFrame: () => undefined,
      onTurnEnd: () => undefined,
      onOpened: (connId) => {
        if (connId === talker) raw.write(connId, Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n'));
      },
      onAccepted: () => undefined,
      onClosed: (connId) => closed.push(connId === talker ? 'talker' : 'silent'),
      onDrained: () => undefined,
    },
  });
  const talker = raw.connect('127.0.0.1', one.port);
  raw.connect('127.0.0.1', one.port);
  await withNodes([one], async () => {
    await until(() => closed.length === 2, 'closed');
    assert.equal(closed.sort(), ['silent', 'talker']);
  });
  raw.destroy();
});

test('a full link refuses batches and reports when it is writable', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'lograft-links-'));
  const path = join(folder, 'segment');
  writeFileSync(path, Buffer.alloc(MiB));
  const fd = openSync(path, 'r');
  const [one, two] = [new TestNode(1), new TestNode(2)] as const;
  await withNodes([one, two], async () => {
    one.meet(two);
    two.meet(one);
    await until(() => one.links.isUp(2), 'up');
    const from = { offset: 0, marks: 1 };
    const slice = { kind: 'batches', from, to: { offset: 9, marks: 1 }, epoch: 3 } as const;
    const message = {
      ...heartbeat(one, two),
      type: 'append',
      prevEpoch: 3,
      prevPosition: from,
      slices: [{ ...slice, byteLength: MiB }],
    } as Append;
    const range = { ...RANGE, fd, length: MiB };
    let sent = 0;
    // All in one turn: the kernel takes nothing in between.
    while (sent < 100 && one.links.send(2, GROUP, message, [range])) sent++;
    assert.ok(sent >= 2 && sent < 100, `${sent} sent`);
    assert.ok(one.links.send(2, GROUP, heartbeat(one, two), []), 'small messages still pass');
    one.links.flush();
    await until(() => one.log.includes('ready 2'), 'ready');
    await until(() => two.messages.length === sent + 1, 'all arrived');
  });
  closeSync(fd);
  rmSync(folder, { recursive: true });
});

test('a lost directory is refused and told why, whichever side dials', async () => {
  const nodes = [new TestNode(1), new TestNode(2), new TestNode(3)] as const;
  const [dialed, survivor, dialing] = nodes;
  await withNodes([...nodes], async () => {
    survivor.links.setLostDirectories(['directory-1', 'directory-3']);
    for (const node of nodes) node.meet(...nodes);
    for (const { log } of [dialed, dialing]) {
      await until(() => log.includes('refused 2 lost-directory'), 'the refusal');
    }
    assert.equal(survivor.log, []);
  });
});

test.run();
