/**
 * One node of a test cluster: an in-memory disk that survives restarts, and the production broker
 * running on it.
 */
import type { Prng } from '../base/prng.js';
import type { NodeId } from '../base/units.js';
import { type RunningBroker, startBroker } from '../broker/broker.js';
import { threadCleaner } from '../broker/cleaner/thread-cleaner.js';
import type { BrokerConfig } from '../config/config.js';
import { type Machine, thisMachine } from '../broker/runtime/machine.js';
import type { NodeDirectory } from '../broker/node/node-directory.js';
import { slowWritesLogger } from '../broker/runtime/metered-disk.js';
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
  /** One per listener. With 0, the OS picks a port, which is reused after restarts. */
  readonly ports: readonly number[];
  readonly clock: ClusterClock;
  readonly wires: PeerWires;
  readonly random: Prng;
  readonly logger: (fields: object) => Logger;
};

/** Far above real descriptors, so that passing one to the OS by mistake fails. */
const FIRST_FD = 2 ** 30;

export class TestNode {
  readonly nodeId: NodeId;
  readonly directory: string;
  readonly #o: TestNodeOptions;
  readonly #disk: MemoryDisk;
  /** Simulated sync latency. */
  syncMs = 0;
  /** When the disk becomes idle. It runs one operation at a time. */
  #diskFreeMs = 0;
  #clientPorts: readonly ClientPort[];
  #incarnation: Incarnation | null = null;
  #isCleanStop = false;

  /** @throws LograftError ADDRESS_IN_USE */
  constructor(options: TestNodeOptions) {
    const { nodeId, host, ports, clock } = options;
    this.#o = options;
    this.nodeId = nodeId;
    this.directory = `/node-${nodeId}`;
    this.#clientPorts = bindAll(host, ports);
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

  get ports(): number[] {
    return this.#clientPorts.map(({ port }) => port);
  }

  get isUp(): boolean {
    return this.#incarnation !== null;
  }

  get broker(): RunningBroker | null {
    return this.#incarnation?.broker ?? null;
  }

  get freeBytes(): number {
    return this.#disk.freeBytes();
  }

  /** Adjusts the capacity, keeping existing files. */
  set freeBytes(bytes: number) {
    this.#disk.capacityBytes = this.#disk.usedBytes + bytes;
  }

  async start(config: BrokerConfig): Promise<void> {
    const { host, clock } = this.#o;
    if (this.#clientPorts[0]?.isClosed) this.#clientPorts = bindAll(host, this.ports);
    const incarnation: Incarnation = { clock: new NodeClock(clock), sockets: [], broker: null };
    const machine = this.#machine(incarnation);
    this.#incarnation = incarnation;
    try {
      incarnation.broker = await startBroker(config, {
        machine,
        openDirectory: (path) => this.#openDirectory(path),
        startShards: localShards(machine),
      });
    } catch (error) {
      this.kill();
      throw error;
    }
  }

  /** Stops gracefully, transferring leadership first. */
  async stop(): Promise<void> {
    await this.#incarnation?.broker?.close();
    this.kill();
  }

  /** Like `kill -9`: completed writes are kept, and pending operations never finish. */
  kill(): void {
    const { wires, random } = this.#o;
    for (const port of this.#clientPorts) port.close();
    this.#incarnation?.clock.stop();
    this.#incarnation?.broker?.dropMainClients();
    for (const sockets of this.#incarnation?.sockets ?? []) sockets.destroy();
    this.#incarnation = null;
    wires.closeAll(this.nodeId);
    this.#disk.crash('all', random);
  }

  #machine({ clock, sockets }: Incarnation): Machine {
    const { nodeId, wires, logger } = this.#o;
    const inTransit = new Map<number, WireEnd>();
    const readRange: Machine['readRange'] = (fd, filePosition, length) =>
      new Uint8Array(this.#disk.readFd(fd, filePosition, length));
    return {
      clock,
      logger: (fields, level) => ({ ...logger(fields), level }),
      disk: (_counters, threadLogger) => {
        const onSlow = slowWritesLogger(clock, threadLogger);
        const disk = new WriteBehind({ disk: this.#disk, clock, onSlow });
        return { disk, syncCount: () => 0, shutDown: async () => disk.finish() };
      },
      sockets: (options, tls) => {
        const { soon } = clock;
        const clientPorts = this.#clientPorts;
        const parts = { nodeId, wires, inTransit, clientPorts, soon, readRange };
        const made = new NodeSockets({ ...options, ...parts, tls });
        sockets.push(made);
        return made;
      },
      readRange,
      frontEnds: thisMachine.frontEnds,
      codecs: thisMachine.codecs,
      cleaner: (disk) => threadCleaner(disk, clock),
      mountWarningFor: () => null,
    };
  }

  /** Needs no lock or reboot detection: the disk is private and never loses its page cache. */
  #openDirectory(path: string): NodeDirectory {
    const isCleanStop = this.#isCleanStop;
    this.#isCleanStop = false;
    return {
      path,
      isCleanStop,
      isPageCacheLost: false,
      areBatchesLost: false,
      noteBatchesLost: () => undefined,
      clearLossMarkers: () => true,
      markClean: () => {
        this.#isCleanStop = true;
      },
      release: () => undefined,
    };
  }
}

/** Binds all ports or none. */
function bindAll(host: string, ports: readonly number[]): ClientPort[] {
  const bound: ClientPort[] = [];
  try {
    for (const port of ports) bound.push(new ClientPort(host, port));
    return bound;
  } catch (error) {
    for (const port of bound) port.close();
    throw error;
  }
}

/** State that is discarded when the node stops. */
type Incarnation = {
  readonly clock: NodeClock;
  readonly sockets: NodeSockets[];
  broker: RunningBroker | null;
};
