/**
 * One node of a test cluster: an in-memory disk that survives restarts, and the production broker
 * running on it. An exception that would end a real node's process kills only this node.
 */
import { channel } from 'node:diagnostics_channel';
import { LograftError } from '../base/errors.js';
import type { Prng } from '../base/prng.js';
import type { NodeId } from '../base/units.js';
import { type RunningBroker, startBroker } from '../broker/broker.js';
import { threadCleaner } from '../broker/cleaner/thread-cleaner.js';
import type { BrokerConfig } from '../config/config.js';
import { type Machine, thisMachine } from '../broker/runtime/machine.js';
import type { NodeDirectory } from '../broker/node/node-directory.js';
import { slowWritesLogger } from '../broker/runtime/metered-disk.js';
import { WriteBehind } from '../log/disk/write-behind.js';
import { CONTAINED_ERROR_CHANNEL } from '../observability/contained-errors.js';
import type { Logger } from '../observability/logger.js';
import { ClientPort } from './client-port.js';
import { type ClusterClock, NodeClock } from './cluster-clock.js';
import { localShards } from './local-shards.js';
import { MemoryDisk } from './memory-disk.js';
import { guardHandler, NodeSockets } from './node-sockets.js';
import type { PeerWires, WireEnd } from './peer-wires.js';
import { holdPort } from './port-hold.js';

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

/** Above Linux's highest descriptor, so that none can name a file of the user's process. */
const FIRST_FD = 2 ** 30;

export class TestNode {
  readonly nodeId: NodeId;
  readonly directory: string;
  readonly #o: TestNodeOptions;
  readonly #disk: MemoryDisk;
  /** Simulated sync latency. */
  syncMs = 0;
  /** The exception that killed the node, until it starts again. */
  crash: Error | null = null;
  /** When the disk becomes idle. It runs one operation at a time. */
  #diskFreeMs = 0;
  #clientPorts: readonly ClientPort[];
  /** Each frees a port that is held while the node is down. */
  #portHolds: (() => void)[] = [];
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
      schedule: (operation) => {
        const owner = this.#incarnation?.clock;
        const run = owner === undefined ? operation : () => owner.run(operation);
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

  get disk(): MemoryDisk {
    return this.#disk;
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
    this.#freePorts();
    if (this.#clientPorts[0]?.isClosed) this.#clientPorts = bindAll(host, this.ports);
    const nodeClock = new NodeClock(clock, (error) => this.#onCrash(incarnation, error));
    const incarnation: Incarnation = { clock: nodeClock, releases: [], broker: null };
    const machine = this.#machine(incarnation);
    this.#incarnation = incarnation;
    this.crash = null;
    try {
      incarnation.broker = await startBroker(config, {
        machine,
        openDirectory: (path) => {
          // The broker has only loaded code so far.
          if (!nodeClock.isStopped) return this.#openDirectory(path);
          throw new LograftError('NOT_RUNNING', `node ${this.nodeId} was killed as it started`);
        },
        startShards: localShards(machine, (release) => incarnation.releases.push(release)),
      });
    } catch (error) {
      if (this.#incarnation === incarnation) this.kill();
      throw error;
    }
  }

  /** Stops gracefully, transferring leadership first. A kill ends the wait. */
  async stop(): Promise<void> {
    const incarnation = this.#incarnation;
    const killed = new Promise<void>((resolve) => incarnation?.releases.push(resolve));
    await Promise.race([incarnation?.broker?.drain(), killed]);
    if (this.#incarnation !== incarnation) return;
    await Promise.race([incarnation?.broker?.close(), killed]);
    if (this.#incarnation === incarnation) this.kill();
  }

  /** Like `kill -9`: completed writes are kept, and pending operations never finish. */
  kill(): void {
    const { host, wires, random } = this.#o;
    for (const port of this.#clientPorts) {
      if (port.isClosed) continue;
      port.close();
      this.#portHolds.push(holdPort(host, port.port));
    }
    this.#incarnation?.clock.stop();
    this.#incarnation?.broker?.dropMainClients();
    for (const release of this.#incarnation?.releases ?? []) release();
    this.#incarnation = null;
    wires.closeAll(this.nodeId);
    this.#disk.crash('all', random);
  }

  /** Kills the node for good. */
  close(): void {
    this.kill();
    this.#freePorts();
  }

  #freePorts(): void {
    for (const free of this.#portHolds.splice(0)) free();
  }

  #onCrash(incarnation: Incarnation, thrown: unknown): void {
    if (this.#incarnation !== incarnation) return;
    const crash = thrown instanceof Error ? thrown : new Error(String(thrown));
    this.crash = crash;
    const stack = crash.stack ?? crash.message;
    this.#o.logger({}).error({ stack }, 'the node crashed');
    channel(CONTAINED_ERROR_CHANNEL).publish({ domain: 'node', stack });
    process.emitWarning(`node ${this.nodeId} crashed: ${stack}`, 'LograftWarning');
    this.kill();
  }

  #machine({ clock, releases }: Incarnation): Machine {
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
        const handler = guardHandler(options.handler, (event) => clock.run(event));
        const made = new NodeSockets({ ...options, ...parts, handler, tls });
        releases.push(() => made.destroy());
        return made;
      },
      readRange,
      readAt: (fd, filePosition, bytes, start, length) =>
        this.#disk.readFd(fd, filePosition, length).copy(bytes, start),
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
  /** Run by a kill, in place of the OS closing a process's descriptors. */
  readonly releases: (() => void)[];
  broker: RunningBroker | null;
};
