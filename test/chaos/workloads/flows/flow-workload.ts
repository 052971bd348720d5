/**
 * Runs the flows of one protocol's real client. The protocol's file only opens connections, sends
 * and acknowledges. This class paces it, reconnects it, drains the flows and checks them.
 */
import { EventEmitter, once, setMaxListeners } from 'node:events';
import { sleep } from '../../../support/wait-for.js';
import type { Fault } from '../../faults/fault.js';
import { Flow, type FlowRules } from '../../history/flow.js';
import type { Workload, WorkloadOptions } from '../workload.js';

/** Smaller than the backlog, so a consumer drains it only if its acks take effect. */
export const PREFETCH = 2;
const BACKLOG = 4;
/** A producer waits at this backlog, so a slow machine does not look like a stall. */
const BACKLOG_MAX = 12;
const BACKLOG_MS_MAX = 10_000;
const SEND_PAUSE_MS = 500;
const BACKOFF_PAUSES_MAX = 4;
/** Before a pause of all nodes producers send back to back, so that it finds writes in flight. */
const BURST_MS = 1_000;
const RECONNECT_MS = 200;
/** Covers two checks of a half message. */
const DRAIN_MS_MAX = 90_000;
/** Time for a repeat of the last messages to arrive. */
const LINGER_MS = 2_000;

/** What the current fault asks of the clients. */
export type Mode = {
  readonly isSending: boolean;
  /** The mean pause between two sends. */
  readonly pauseMs: number;
  /** Consumers disconnect, so that a backlog builds up. */
  readonly areConsumersAway: boolean;
  /** Whether a client may leave its node, which would hide a node that serves nobody. */
  readonly mayFailOver: boolean;
};

/** One connection of a client. It lasts until `end`, or until its function throws. */
export type Session = {
  readonly signal: AbortSignal;
  readonly end: (reason?: unknown) => void;
  readonly onEnd: (close: () => unknown) => void;
};

type FlowOptions = FlowRules & {
  /** The broker appends a message only when it is due, or when its producer is checked. */
  readonly appends?: 'when-due' | 'when-checked';
};

/** Declares flows and clients, and creates what they need. The clients start later. */
export type FlowProtocol = (workload: FlowWorkload) => Promise<void> | void;

/** Parts 0 and 1 go to the reader's queue. A second transaction moves part 2 there. */
export const TRANSACTION: FlowRules = { id: 'D12', isOnce: true, parts: 3 };
const MOVED_PART = 2;

export class FlowWorkload implements Workload {
  readonly topics = {};
  readonly options: WorkloadOptions;
  /** Events that must occur, besides deliveries. */
  readonly counts: Record<string, number> = {};
  readonly #protocol: FlowProtocol;
  readonly #flows = new Map<Flow, FlowOptions>();
  readonly #tasks: ((signal: AbortSignal) => Promise<unknown>)[] = [];
  readonly #changes = new EventEmitter().setMaxListeners(0);
  readonly #lastErrors = new Map<string, string>();
  #mode: Mode = {
    isSending: true,
    pauseMs: SEND_PAUSE_MS,
    areConsumersAway: false,
    mayFailOver: false,
  };
  #isClockCorrect = true;

  constructor(options: WorkloadOptions, protocol: FlowProtocol) {
    this.options = options;
    this.#protocol = protocol;
  }

  get mode(): Mode {
    return this.#mode;
  }

  async prepare(): Promise<void> {
    await this.#protocol(this);
  }

  async run(): Promise<void> {
    const clients = new AbortController();
    setMaxListeners(0, clients.signal);
    const running = Promise.all(this.#tasks.map((task) => task(clients.signal)));
    try {
      await Promise.race([this.#drainAndCheck(), running]);
    } finally {
      clients.abort();
    }
    await running;
  }

  stop(): void {
    this.#setMode({ isSending: false, areConsumersAway: false });
  }

  async beforeFault({ kind }: Fault): Promise<void> {
    this.#setMode({ mayFailOver: kind !== 'cutlink' && kind !== 'lowdisk' });
    if (kind === 'clock') this.#isClockCorrect = false;
    if (kind === 'pause-all') {
      this.#setMode({ pauseMs: 0 });
      await sleep(BURST_MS);
    }
    if (kind === 'lowdisk') {
      this.#setMode({ areConsumersAway: true });
      const drained = [...this.#flows].filter(([, { appends }]) => appends === undefined);
      const hasBacklog = (): boolean => drained.every(([flow]) => flow.owedCount >= BACKLOG);
      await until(hasBacklog, BACKLOG_MS_MAX);
    }
  }

  onLowDisk(): void {
    this.#setMode({ areConsumersAway: false });
  }

  afterFault(): void {
    this.#setMode({ pauseMs: SEND_PAUSE_MS, mayFailOver: false });
  }

  lastErrors(): ReadonlyMap<string, string> {
    const behind = [...this.#flows.keys()].filter((flow) => flow.owedCount > 0);
    const backlogs = behind.map((flow) => [flow.name, flow.describeBacklog()] as const);
    return new Map([...this.#lastErrors, ...backlogs]);
  }

  judge(): Promise<Record<string, number>> {
    const flows = [...this.#flows.keys()];
    const delivered = flows.map((flow) => [`messages of ${flow.name}`, flow.deliveredCount]);
    return Promise.resolve({ ...Object.fromEntries(delivered), ...this.counts });
  }

  /** The node after `node`. A flow's consumer uses another node than its producer. */
  nextNode(node: number): number {
    return 1 + (node % this.options.cluster.nodeIds.length);
  }

  addFlow(name: string, options: FlowOptions): Flow {
    const { progress, report } = this.options;
    const flow = new Flow(name, options, report);
    this.#flows.set(flow, options);
    const operation = { kind: 'operation', name: `sends of ${name}`, onLowDisk: 'stops' } as const;
    progress.add({ ...operation, reachedMs: () => flow.lastConfirmedSendMs });
    if (options.appends === 'when-checked') {
      // A lost decision waits for a check, which is repeated only every 30 s.
      const reachedMs = (): number => flow.lastDeliveredSendMs;
      progress.add({ ...operation, name: `deliveries of ${name}`, onLowDisk: 'either', reachedMs });
      return flow;
    }
    for (let part = 0; part < (options.parts ?? 1); part++) {
      progress.add({
        kind: 'backlog',
        name: `deliveries of ${name}${part > 0 ? ` part ${part}` : ''}`,
        onLowDisk: options.appends === undefined && part !== MOVED_PART ? 'continues' : 'either',
        reachedMs: () => flow.deliveredUntilMs(part),
      });
    }
    return flow;
  }

  /** Runs from the start until the signal aborts. An error ends the run. */
  addTask(task: (signal: AbortSignal) => Promise<unknown>): void {
    this.#tasks.push(task);
  }

  /** Opens a new session whenever the last one has ended. */
  addClient(name: string, serve: (session: Session) => Promise<unknown>, isConsumer = false): void {
    const isAway = (): boolean => isConsumer && this.#mode.areConsumersAway;
    this.addTask(async (signal) => {
      for (; !signal.aborted; await sleep(RECONNECT_MS)) {
        if (isAway()) continue;
        const session = newSession(signal);
        session.onEnd(this.onMode(() => isAway() && session.end('it leaves')));
        serve(session).catch(session.end);
        if (!session.signal.aborted) await once(session.signal, 'abort');
        this.noteError(name, session.signal.reason);
      }
    });
  }

  addProducer(flow: Flow, serve: (session: Session) => Promise<unknown>): void {
    this.addClient(`producer of ${flow.name}`, serve);
  }

  addConsumer(flow: Flow, serve: (session: Session) => Promise<unknown>): void {
    this.addClient(`consumer of ${flow.name}`, serve, true);
  }

  /** `send` resolves when its message is confirmed, unless it returns 'aborted'. */
  async keepSending(
    flow: Flow,
    signal: AbortSignal,
    send: (number: number) => Promise<unknown>,
  ): Promise<void> {
    while (this.#mode.isSending && !signal.aborted) {
      if (isFull(flow)) {
        await sleep(RECONNECT_MS);
        continue;
      }
      const number = flow.sentCount;
      const sentMs = Date.now();
      flow.sent(number, sentMs);
      if ((await send(number)) !== 'aborted') flow.confirmed(number, Date.now());
      const { pauseMs } = this.#mode;
      // A slow cluster gets less load.
      const backoffMs = Math.min(2 * (Date.now() - sentMs), BACKOFF_PAUSES_MAX * pauseMs);
      await sleep(this.options.random.int(0, 2 * pauseMs + 1) + backoffMs);
    }
  }

  /** Returns a function that removes the listener. */
  onMode(listener: (mode: Mode) => unknown): () => void {
    this.#changes.on('mode', listener);
    return () => void this.#changes.off('mode', listener);
  }

  /** Faults cause errors, so they are shown only to explain a stall. */
  noteError(client: string, error: unknown): void {
    this.#lastErrors.set(
      client,
      `${new Date().toISOString()} ${String(error).trim().slice(0, 200)}`,
    );
  }

  #setMode(change: Partial<Mode>): void {
    this.#mode = { ...this.#mode, ...change };
    this.#changes.emit('mode', this.#mode);
  }

  async #drainAndCheck(): Promise<void> {
    while (this.#mode.isSending) await once(this.#changes, 'mode');
    const flows = [...this.#flows.keys()];
    await sleep(LINGER_MS);
    await until(() => flows.every((flow) => flow.owedCount === 0), DRAIN_MS_MAX);
    for (const flow of flows) flow.judge(this.#isClockCorrect);
  }
}

export function isFull(flow: Flow): boolean {
  return flow.owedCount >= BACKLOG_MAX;
}

/** Records a delivery whose body is `NUMBER` or `NUMBER PART`. */
export function receive(flow: Flow, body: unknown, position: number | null = null): void {
  const [number, part = 0] = String(body).split(' ').map(Number);
  flow.received(number as number, { part, position, atMs: Date.now() });
}

function newSession(parent: AbortSignal): Session {
  const controller = new AbortController();
  const { signal } = controller;
  const end = (reason?: unknown): void => controller.abort(reason ?? 'the connection closed');
  parent.addEventListener('abort', end, { signal });
  const onEnd = (close: () => unknown): void => {
    // The connection may be closed already, or its node may die before it responds.
    const closeQuietly = (): void => void (async () => close())().catch(() => undefined);
    if (signal.aborted) closeQuietly();
    else signal.addEventListener('abort', closeQuietly);
  };
  return { signal, end, onEnd };
}

/** Returns also if the time is up. The checks report what is missing. */
async function until(condition: () => boolean, timeoutMs: number): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (!condition() && performance.now() < endMs) await sleep(50);
}
