/** One run of a broker process: the `Machine` that it sees, and its event loop. */
import type { CancelTimer, TimerClock } from '#src/base/clock.js';
import { threadCleaner } from '#src/broker/cleaner/thread-cleaner.js';
import { type Machine, thisMachine } from '#src/broker/runtime/machine.js';
import { KafkaFrontEnd } from '#src/frontend/kafka/kafka-front-end.js';
import type { Logger } from '#src/observability/logger.js';
import type { ShardService } from '#src/service/service.js';
import type { MemoryDisk } from '#src/testing/memory-disk.js';
import type { PeerWires, WireEnd } from '#src/testing/peer-wires.js';
import type { NodeClock } from '../node-clock.js';
import { branchLogger, writeBehind } from '../node-parts.js';
import { Violation, type World } from '../world.js';
import { kafkaPortOf, SimSockets } from './stream-network.js';

type ProcessOptions = {
  readonly nodeId: number;
  readonly world: World;
  readonly wires: PeerWires;
  readonly disk: MemoryDisk;
  readonly clock: NodeClock;
  readonly prefixChunkBytes: number;
  readonly scheduleCleaning: (step: () => void) => void;
  readonly afterEvent: () => void;
  readonly onUncaught: (error: unknown) => void;
};

const TURN_MS = 0.01;

export class BrokerProcess {
  readonly machine: Machine;
  isPaused = false;
  /** The service of its first client connection. */
  service: ShardService | null = null;
  readonly #o: ProcessOptions;
  readonly #backlog: (() => void)[] = [];
  readonly #inTransit = new Map<number, WireEnd>();
  #isKilled = false;

  constructor(options: ProcessOptions) {
    this.#o = options;
    const { nodeId, world, wires, disk } = options;
    const clock = this.#timerClock();
    const clientPorts = [this.#listenForClients()];
    const inTransit = this.#inTransit;
    const readRange: Machine['readRange'] = (fd, filePosition, length) =>
      new Uint8Array(disk.readFd(fd, filePosition, length));
    const socketParts = { nodeId, wires, inTransit, clientPorts, readRange, soon: clock.soon };
    this.machine = {
      clock,
      logger: (_fields, level) => ({ ...this.#logger(), level }),
      disk: () => {
        const files = writeBehind(disk, clock, world);
        return { disk: files, syncCount: () => 0, shutDown: async () => files.finish() };
      },
      sockets: (socketOptions) => new SimSockets({ ...socketOptions, ...socketParts }, this),
      readRange,
      readAt: (fd, filePosition, bytes, start, length) =>
        disk.readFd(fd, filePosition, length).copy(bytes, start),
      frontEnds: this.#frontEnds(),
      codecs: thisMachine.codecs,
      cleaner: (files) => threadCleaner(files, { ...clock, soon: options.scheduleCleaning }),
      prefixChunkBytes: options.prefixChunkBytes,
      mountWarningFor: () => null,
    };
  }

  get isAlive(): boolean {
    return !this.#isKilled && !this.#o.disk.isDead;
  }

  run(event: () => void): void {
    if (this.#isKilled) return;
    if (this.isPaused) return void this.#backlog.push(event);
    try {
      event();
    } catch (error) {
      this.#o.onUncaught(error);
    }
    if (!this.#isKilled) this.#o.afterEvent();
  }

  resume(): void {
    this.isPaused = false;
    for (const event of this.#backlog.splice(0)) this.run(event);
  }

  kill(): void {
    const { wires, nodeId } = this.#o;
    this.#isKilled = true;
    wires.closeAll(nodeId);
    wires.closeAll(kafkaPortOf(nodeId));
  }

  /** A contained exception fails the run, and so does a coordinator log that contradicts itself. */
  #logger(): Logger {
    const { world, nodeId } = this.#o;
    const logger = branchLogger(world, nodeId);
    const failOn =
      (log: Logger['error']): Logger['error'] =>
      (fields, message) => {
        log(fields, message);
        const { stack, what, detail } = fields as Record<string, string | undefined>;
        const problem = 'domain' in fields ? stack : what === 'coordinator' ? detail : undefined;
        // A process that is killed in a write runs on to the end of its event.
        if (problem === undefined || !this.isAlive) return;
        const invariant = what === 'coordinator' || problem.includes('(S1)') ? 'S1' : 'assert';
        world.after(0, () => {
          throw new Violation(invariant, `node ${nodeId}: ${problem}`);
        });
      };
    return { ...logger, warn: failOn(logger.warn), error: failOn(logger.error) };
  }

  /** Imported statically, because a dynamic import completes in real time. */
  #frontEnds(): Machine['frontEnds'] {
    const keep = (service: ShardService) => {
      this.service ??= service;
    };
    class FrontEnd extends KafkaFrontEnd {
      override accept(...[id, service]: Parameters<KafkaFrontEnd['accept']>): void {
        keep(service);
        super.accept(id, service);
      }
    }
    return thisMachine.frontEnds
      .filter(({ protocol }) => protocol === 'kafka')
      .map((frontEnd) => ({ ...frontEnd, loadShard: async () => FrontEnd }));
  }

  #timerClock(): TimerClock {
    const { world, clock } = this.#o;
    // Like Node's timers, these wait at least a millisecond.
    const after = (ms: number, run: () => void): CancelTimer => {
      let isCancelled = false;
      world.after(Math.max(ms, 1) / clock.rate, () => this.run(() => isCancelled || run()));
      return () => {
        isCancelled = true;
      };
    };
    return {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs(),
      after,
      wake: after,
      soon: (run) => world.after(TURN_MS, () => this.run(run)),
    };
  }

  #listenForClients() {
    const { wires, nodeId } = this.#o;
    const port = kafkaPortOf(nodeId);
    const listener = { port, onAccepted: (_fd: number) => {}, close: () => wires.unlisten(port) };
    wires.listen(port, {
      // The shard that adopts the connection reads it.
      onReadable: () => {},
      onOpened: (end) => {
        this.#inTransit.set(-end.id, end);
        this.run(() => listener.onAccepted(-end.id));
      },
    });
    return listener;
  }
}
