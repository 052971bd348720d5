/**
 * One node of a test's cluster: a disk in memory that outlives its processes, and the broker that
 * runs on it now, if any. The broker is the product's own; what it stands on is made here.
 */
import type { Prng } from '../base/prng.js';
import type { NodeId } from '../base/units.js';
import { type RunningBroker, startBroker } from '../broker/broker.js';
import type { BrokerConfig } from '../config/config.js';
import { type Machine, thisMachine } from '../broker/runtime/machine.js';
import type { NodeDirectory } from '../broker/node/node-directory.js';
import { slowWritesNote } from '../broker/runtime/sync-meter.js';
import { WriteBehind } from '../log/disk/write-behind.js';
import type { Logger } from '../observability/logger.js';
import { ClientPort } from './client-port.js';
import { type ClusterClock, NodeClock } from './cluster-clock.js';
import { localShards } from './local-shards.js';
import { MemoryDisk } from './memory-disk.js';
import { NodeSockets } from './node-sockets.js';
import type { PeerWires, WireEnd } from './peer-wires.js';

export type TestNodeOptions = {
  readonly nodeId: NodeId;
  readonly host: string;
  /** 0: the system chooses, once. */
  readonly port: number;
  readonly clock: ClusterClock;
  readonly wires: PeerWires;
  readonly random: Prng;
  readonly logger: (fields: object) => Logger;
};

/** Descriptors that no real file has: whoever took them for one would be told. */
const FIRST_FD = 2 ** 30;

export class TestNode {
  readonly nodeId: NodeId;
  readonly directory: string;
  readonly #o: TestNodeOptions;
  readonly #disk: MemoryDisk;
  /** How long the disk takes to make something durable. */
  syncMs = 0;
  /** The disk's threads come to one thing after another. */
  #diskFreeMs = 0;
  #clientPort: ClientPort;
  #life: Life | null = null;
  #isCleanStop = false;

  /** @throws LograftError ADDRESS_IN_USE */
  constructor(options: TestNodeOptions) {
    const { nodeId, host, port, clock } = options;
    this.#o = options;
    this.nodeId = nodeId;
    this.directory = `/node-${nodeId}`;
    this.#clientPort = new ClientPort(host, port);
    this.#disk = new MemoryDisk({
      root: this.directory,
      firstFd: FIRST_FD,
      schedule: (run) => {
        if (this.syncMs === 0 && this.#diskFreeMs <= clock.monotonicMs()) return clock.soon(run);
        this.#diskFreeMs = Math.max(this.#diskFreeMs, clock.monotonicMs()) + this.syncMs;
        clock.at(this.#diskFreeMs, run);
      },
    });
  }

  get port(): number {
    return this.#clientPort.port;
  }

  get isUp(): boolean {
    return this.#life !== null;
  }

  get broker(): RunningBroker | null {
    return this.#life?.broker ?? null;
  }

  get freeBytes(): number {
    return this.#disk.freeBytes();
  }

  /** Everything on the disk stays; this much may be written beside it. */
  set freeBytes(bytes: number) {
    this.#disk.capacityBytes = this.#disk.usedBytes + bytes;
  }

  async start(config: BrokerConfig): Promise<void> {
    const { host, clock } = this.#o;
    if (this.#clientPort.isClosed) this.#clientPort = new ClientPort(host, this.port);
    const life: Life = { clock: new NodeClock(clock), sockets: [], broker: null };
    const machine = this.#machine(life);
    this.#life = life;
    try {
      life.broker = await startBroker(config, {
        machine,
        openDirectory: (path) => this.#openDirectory(path),
        startShards: localShards(machine),
      });
    } catch (error) {
      this.kill();
      throw error;
    }
  }

  /** In good order: leaders go to other nodes first. */
  async stop(): Promise<void> {
    await this.#life?.broker?.close();
    this.kill();
  }

  /** As `kill -9`: what was written stays, and nothing that was under way ends. */
  kill(): void {
    const { wires, random } = this.#o;
    this.#clientPort.close();
    this.#life?.clock.stop();
    for (const sockets of this.#life?.sockets ?? []) sockets.destroy();
    this.#life = null;
    wires.closeAll(this.nodeId);
    this.#disk.crash('all', random);
  }

  #machine({ clock, sockets }: Life): Machine {
    const { nodeId, wires, logger } = this.#o;
    const inTransit = new Map<number, WireEnd>();
    const readRange: Machine['readRange'] = (fd, filePosition, length) =>
      new Uint8Array(this.#disk.readFd(fd, filePosition, length));
    return {
      clock,
      logger: (fields, level) => ({ ...logger(fields), level }),
      disk: (_counters, threadLogger) => {
        const onSlow = slowWritesNote(clock, threadLogger);
        const disk = new WriteBehind({ disk: this.#disk, clock, onSlow });
        return { disk, syncCount: () => 0, shutDown: async () => disk.finish() };
      },
      sockets: (options) => {
        const { soon } = clock;
        const clientPort = this.#clientPort;
        const parts = { nodeId, wires, inTransit, clientPort, soon, readRange };
        const made = new NodeSockets({ ...options, ...parts });
        sockets.push(made);
        return made;
      },
      readRange,
      frontEnds: thisMachine.frontEnds,
      codecs: thisMachine.codecs,
      adviceOn: () => null,
    };
  }

  /** Nothing but this process uses it, and no page cache is lost. */
  #openDirectory(path: string): NodeDirectory {
    const isCleanStop = this.#isCleanStop;
    this.#isCleanStop = false;
    return {
      path,
      isCleanStop,
      isPageCacheLost: false,
      areBatchesLost: false,
      noteBatchesLost: () => undefined,
      settleLosses: () => true,
      markClean: () => {
        this.#isCleanStop = true;
      },
      release: () => undefined,
    };
  }
}

/** What ends with the broker's process. */
type Life = {
  readonly clock: NodeClock;
  readonly sockets: NodeSockets[];
  broker: RunningBroker | null;
};
