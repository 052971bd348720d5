/** A message source that scans a list. Its positions have one lane for each taken message. */
import { compileClassifier } from '#src/delivery/filter/classifier.js';
import type {
  Backlog,
  MessageRun,
  Position,
  SourceCalls,
  Taken,
  TakeRequest,
} from '#src/delivery/message-source.js';
import type { DeliveryPolicy } from '#src/delivery/subscription.js';

export type Message = {
  readonly timestamp: number;
  readonly priority?: number;
  readonly dueAtMs?: number;
  readonly ttlMs?: number;
  readonly key?: number;
  readonly tag?: string;
  readonly group?: number;
  readonly endsGroup?: boolean;
  readonly properties?: Readonly<Record<string, string | number>>;
};

type View = Pick<TakeRequest, 'position' | 'policy' | 'nowMs'>;
export type SourceCall = { [M in keyof SourceCalls]: [M, SourceCalls[M][0]] }[keyof SourceCalls];

export const BODY_BYTES = 100;

export class FakeSource {
  readonly messages: Message[] = [];
  logStartOffset = 0;
  /** Aborted or compacted: in the backlog, but never taken. */
  readonly skipped = new Set<number>();
  cleanedOffset = 0;
  /** Messages that one take looks at. */
  workMax = Infinity;
  classifiedCount = 0;
  /** Where each earlier leader epoch ended. */
  readonly #epochEnds: number[] = [];

  truncate(offset: number): void {
    this.messages.length = offset;
    this.#epochEnds.push(offset);
  }

  /** Whether a long poll goes on. */
  isWaiting([method, request]: SourceCall, nowMs: number): boolean {
    if (method === 'backlog') {
      const { wait } = request;
      return wait?.offset === this.messages.length && nowMs < request.nowMs + wait.ms;
    }
    if (method !== 'take' || nowMs >= request.nowMs + request.waitMs) return false;
    return this.#due({ ...request, nowMs }).length === 0;
  }

  respond([method, request]: SourceCall): unknown {
    if (method === 'take') return this.#take(request);
    if (method === 'backlog') return this.#backlog(request);
    if (method === 'browse') {
      const runs = request.state === 'due' ? this.#due(request) : this.#scheduled(request);
      return runs.slice(0, request.countMax);
    }
    if (method === 'classify') {
      return request.batches.map(({ classifier, offsets }) =>
        offsets.slice(0, this.workMax).map((offset) => this.#classify(classifier, offset)),
      );
    }
    return request.offsets.map((offset) => {
      const message = this.messages[offset];
      if (message === undefined || offset < this.logStartOffset) return null;
      return {
        ...this.#runAt(offset, request.policy),
        timestamp: message.timestamp,
        isTaken: isTaken(request.position, offset),
        skipReason: this.#matches(offset, request.policy) ? null : 'filtered',
      };
    });
  }

  #classify(classifier: string, offset: number): number {
    this.classifiedCount += 1;
    const { timestamp = 0, properties = {} } = this.messages[offset] ?? {};
    const headers = Object.entries(properties).map(([key, value]) => {
      return { key, value: Buffer.from(String(value)) };
    });
    return compileClassifier(classifier)({ timestamp, headers }, { left: 0 }) as number;
  }

  #take(request: TakeRequest): Taken {
    const { position, mode, nowMs, policy } = request;
    const divergedAt = this.#divergedAt(position);
    let found = divergedAt === null ? this.#due(request) : [];
    if (mode === 'expired') found = found.filter((run) => (run.expiresAtMs || Infinity) <= nowMs);
    if (mode === 'oldest') {
      found.sort((a, b) => a.baseOffset - b.baseOffset).push(...this.#scheduled(request));
    }
    const runs: MessageRun[] = [];
    const offsets = position.lanes.map(({ offset }) => offset);
    let filteredCount = 0;
    let skippedCount = 0;
    for (const run of found.slice(0, this.workMax)) {
      if (runs.length === request.countMax) break;
      offsets.push(run.baseOffset);
      if (this.skipped.has(run.baseOffset)) skippedCount += 1;
      else if (this.#matches(run.baseOffset, policy)) runs.push(run);
      else filteredCount += 1;
    }
    const end = divergedAt ?? Infinity;
    const next = this.#position(
      Math.min(position.floor, end),
      offsets.filter((at) => at < end),
    );
    return {
      runs: coalesce(runs),
      position: next,
      skippedCount,
      passedCount:
        divergedAt === null ? this.#passedCount(position) : next.floor + next.lanes.length,
      filteredCount,
      duplicateCount: 0,
      isCaughtUp: runs.length === request.countMax || found.length <= this.workMax,
      logStartOffset: this.logStartOffset,
      divergedAt,
    };
  }

  #passedCount({ floor, lanes }: Position): number | null {
    const start = this.logStartOffset;
    return floor < start ? start + lanes.filter(({ offset }) => offset >= start).length : null;
  }

  #divergedAt({ seenLeaderEpoch, seenOffset }: Position): number | null {
    const end = this.#epochEnds[seenLeaderEpoch] ?? Infinity;
    return end < seenOffset ? end : null;
  }

  #backlog(view: View): Backlog {
    const untaken = this.#untaken(view);
    const due = this.#due(view);
    const earliest = (times: number[]) => (times.length === 0 ? null : Math.min(...times));
    return {
      dueCount: due.length,
      scheduledCount: untaken.length - due.length,
      gapCount: 0,
      passedCount: this.#passedCount(view.position),
      bytes: untaken.length * BODY_BYTES,
      oldestAtMs: earliest(due.map((run) => run.dueAtMs || this.#at(run.baseOffset).timestamp)),
      nextExpiryAtMs: earliest(untaken.map((run) => run.expiresAtMs).filter(Boolean)),
      logStartOffset: this.logStartOffset,
      cleanedOffset: this.cleanedOffset,
      end: this.#position(this.messages.length, []),
    };
  }

  #position(from: number, taken: number[]): Position {
    let floor = Math.max(from, this.logStartOffset);
    while (taken.includes(floor)) floor += 1;
    const lanes = taken
      .filter((offset) => offset > floor)
      .map((offset) => ({ priority: 0, offset, dueAtMs: 0, dueOffset: 0 }));
    return {
      floor,
      lanes,
      seenOffset: this.messages.length,
      seenLeaderEpoch: this.#epochEnds.length,
    };
  }

  #due(view: View): MessageRun[] {
    return this.#untaken(view)
      .filter((run) => run.dueAtMs <= view.nowMs)
      .sort((a, b) => b.priority - a.priority);
  }

  #scheduled(view: View): MessageRun[] {
    return this.#untaken(view)
      .filter((run) => run.dueAtMs > view.nowMs)
      .sort((a, b) => a.dueAtMs - b.dueAtMs);
  }

  #untaken({ position, policy }: View): MessageRun[] {
    const runs: MessageRun[] = [];
    for (let at = Math.max(position.floor, this.logStartOffset); at < this.messages.length; at++) {
      if (!isTaken(position, at)) runs.push(this.#runAt(at, policy));
    }
    return runs;
  }

  #runAt(offset: number, policy: DeliveryPolicy): MessageRun {
    const {
      timestamp,
      priority = 0,
      dueAtMs = 0,
      key = 0,
      group = 0,
      endsGroup = false,
      ttlMs = policy.ttlMs,
    } = this.#at(offset);
    return {
      baseOffset: offset,
      count: 1,
      bytes: BODY_BYTES,
      priority: Math.min(priority, policy.priorityMax),
      dueAtMs,
      expiresAtMs: ttlMs === null ? 0 : (dueAtMs || timestamp) + ttlMs,
      keyHash: policy.isKeyOrdered ? key : 0,
      group: group === 0 ? 0 : 2 * group + Number(endsGroup),
      sinceMs: Math.max(dueAtMs, timestamp),
    };
  }

  #matches(offset: number, { tagFilter }: DeliveryPolicy): boolean {
    return tagFilter === null || this.#at(offset).tag === tagFilter;
  }

  #at(offset: number): Message {
    return this.messages[offset] as Message;
  }
}

function isTaken({ floor, lanes }: Position, offset: number): boolean {
  return offset < floor || lanes.some((lane) => lane.offset === offset);
}

function coalesce(singles: MessageRun[]): MessageRun[] {
  const fields = ['priority', 'dueAtMs', 'expiresAtMs', 'keyHash', 'group'] as const;
  const runs: MessageRun[] = [];
  for (const run of singles) {
    const last = runs.at(-1);
    const isNext = last !== undefined && last.baseOffset + last.count === run.baseOffset;
    if (isNext && fields.every((field) => last[field] === run[field])) {
      runs[runs.length - 1] = { ...last, count: last.count + 1, bytes: last.bytes + run.bytes };
    } else runs.push(run);
  }
  return runs;
}
