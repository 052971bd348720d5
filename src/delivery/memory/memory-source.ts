/** Serves a dispatcher's source calls from a log in memory. Polls and costly filters may wait. */
import { TURN_STEPS } from '../../base/work-budget.js';
import { NOT_CANCELLABLE } from '../dispatcher/subscription-dispatcher.js';
import type { SubscriptionHost } from '../dispatcher/subscription-host.js';
import { FAILED_LABEL } from '../filter/classifier.js';
import { hasFilter } from '../filter/record-filter.js';
import { backlog } from '../index/select/backlog.js';
import { classify } from '../index/select/classify.js';
import type { IndexedLog } from '../index/select/indexed-log.js';
import { browse, locate } from '../index/select/inspect.js';
import { take } from '../index/select/take.js';
import { type SourceCall, type SourceResponse, waitMsOf } from '../index/source-rpc.js';
import type { LocatedMessage, LocateRequest, MessageSource } from '../message-source.js';
import type { MemoryLog } from './memory-log.js';

type Host = Pick<SubscriptionHost, 'deadlines' | 'now'> & {
  onSelectorError(error: unknown): void;
};

export class MemorySource {
  readonly #log: MemoryLog;
  readonly #host: Host;
  readonly #polls = new Set<() => void>();

  constructor(log: MemoryLog, host: Host) {
    this.#log = log;
    this.#host = host;
  }

  readonly call: MessageSource = (kind, request, done) =>
    this.#start({ kind, request } as SourceCall, done as (response: SourceResponse) => void);

  /** Call after the log has grown. */
  endPolls(): void {
    for (const end of [...this.#polls]) if (this.#polls.has(end)) end();
  }

  #start(call: SourceCall, done: (response: SourceResponse) => void): () => void {
    const { kind, request } = call;
    const waitMs = waitMsOf(call);
    const respond = () => done(this.#serve(call));
    if (kind === 'locate') return this.#locate(request, done);
    if (kind === 'backlog' && this.#log.endOffset <= (request.wait?.offset ?? -1)) {
      return this.#poll(waitMs, respond);
    }
    if (kind === 'take' && waitMs > 0) {
      const { taken, wakeAtMs } = take(this.#viewFor(request), request);
      const isIdle = taken.runs.length + taken.filteredCount + taken.duplicateCount === 0;
      if (isIdle && taken.isCaughtUp) {
        return this.#poll(Math.min(waitMs, wakeAtMs - request.nowMs), respond);
      }
      done(taken);
    } else {
      respond();
    }
    return NOT_CANCELLABLE;
  }

  #locate(request: LocateRequest, done: (response: SourceResponse) => void): () => void {
    let located: (LocatedMessage | null)[] = [];
    let cancel: () => void = NOT_CANCELLABLE;
    const step = (): void => {
      const rest = { ...request, offsets: request.offsets.slice(located.length) };
      const found = this.#serve({ kind: 'locate', request: rest } as SourceCall);
      located = located.concat(found as typeof located);
      if (located.length === request.offsets.length) done(located);
      else cancel = this.#poll(1, step);
    };
    step();
    return () => cancel();
  }

  /** Only a filter makes the work on a log in memory worth dividing. */
  #viewFor({ policy }: SourceCall['request']): IndexedLog {
    const log = this.#log.view();
    if (hasFilter(policy)) log.budget.left = TURN_STEPS;
    return log;
  }

  #poll(waitMs: number, respond: () => void): () => void {
    const { deadlines, now } = this.#host;
    const cancel = (): void => {
      this.#polls.delete(end);
      deadlines.cancel(timer);
    };
    const end = (): void => {
      cancel();
      respond();
    };
    const timer = deadlines.create(end);
    deadlines.set(timer, now() + waitMs);
    this.#polls.add(end);
    return cancel;
  }

  #serve({ kind, request }: SourceCall): SourceResponse {
    const log = this.#viewFor(request);
    // The index may have been trimmed during a long poll.
    const floor = Math.max(request.position.floor, this.#log.indexStartOffset);
    const position = { ...request.position, floor };
    switch (kind) {
      case 'take':
        return take(log, { ...request, position }).taken;
      case 'backlog':
        return { ...backlog(log, { ...request, position }), cleanedOffset: 0 };
      case 'browse':
        return browse(log, { ...request, position });
      case 'locate':
        return locate(log, { ...request, position });
      case 'classify':
        return classify(log, { ...request, position }, (error) => {
          this.#host.onSelectorError(error);
          return FAILED_LABEL;
        });
    }
  }
}
