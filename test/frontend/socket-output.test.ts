/** Large bodies go out in slices, in order with all other output, and in bounded memory. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { TimerClock } from '#src/base/clock.js';
import { Prng } from '#src/base/prng.js';
import { SocketOutput } from '#src/frontend/socket-output.js';
import type { Sockets } from '#src/native/sockets.js';

const MiB = 1 << 20;

/** Connections whose clients read only when they are told to. */
class Rig {
  readonly written = new Map<number, Uint8Array[]>();
  readonly queuedBytes = new Map<number, number>();
  #timers: (() => void)[] = [];

  open(id: number, onDrained = () => {}): SocketOutput {
    this.written.set(id, []);
    const sockets = {
      write: (_: number, bytes: Uint8Array, start: number, end: number) => {
        this.written.get(id)?.push(bytes.subarray(start, end));
        this.queuedBytes.set(id, (this.queuedBytes.get(id) ?? 0) + end - start);
      },
      outboundBytes: () => this.queuedBytes.get(id) ?? 0,
      close: () => {},
    };
    const clock = { wake: (_: number, run: () => void) => this.#timers.push(run) };
    const ports = [sockets, clock] as unknown as [Sockets, TimerClock];
    return new SocketOutput(id, ...ports, onDrained);
  }

  /** Returns whether a timer is still set. */
  tick(isReading = true): boolean {
    if (isReading) this.queuedBytes.clear();
    for (const run of this.#timers.splice(0)) run();
    return this.#timers.length > 0;
  }
}

test('shared and copied writes arrive whole and in order', () => {
  const [rig, random] = [new Rig(), new Prng(1)];
  let drainCount = 0;
  const output = rig.open(1, () => drainCount++);
  const expected: Buffer[] = [];
  for (let i = 0; i < 60; i++) {
    const bytes = Buffer.alloc(random.int(1, random.pick([100, 100_000, 3 * MiB])), `${i},`);
    expected.push(bytes);
    if (random.chance(0.5)) output.writeShared(bytes);
    else output.write(bytes);
    if (random.chance(0.5)) rig.tick(random.chance(0.7));
  }
  while (rig.tick());
  assert.ok(Buffer.concat(rig.written.get(1) ?? []).equals(Buffer.concat(expected)));
  assert.equal([output.isCongested, drainCount > 0], [false, true]);
});

test('one large body for many stalled clients is not copied for each', () => {
  const rig = new Rig();
  const body = Buffer.alloc(8 * MiB);
  const outputs = Array.from({ length: 500 }, (_, id) => rig.open(id));
  for (const output of outputs) output.writeShared(body);
  for (let i = 0; i < 10; i++) rig.tick(false);
  assert.ok([...rig.queuedBytes.values()].reduce((a, b) => a + b) < 48 * MiB);
  assert.ok(outputs.every((output) => output.isCongested && output.flushedBytes === 0));
  for (const output of outputs) output.destroy();
  assert.not(rig.tick());
});

test.run();
