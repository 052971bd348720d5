/**
 * The history of a flow: numbered messages from one producer to one consumer. The producer sends
 * each number once, and waits for its outcome before it sends the next. Pure; the caller supplies
 * the times.
 */
import type { Report, ViolationId } from './violation.js';

export type FlowRules = {
  /** The invariant that a lost, repeated, reordered or early message breaks. */
  readonly id: ViolationId;
  /** A message has one position, however often it is delivered. */
  readonly isOnce?: boolean;
  /** The positions of confirmed messages increase. */
  readonly isOrdered?: boolean;
  /**
   * A transaction sends this many parts, which must all arrive or none. Parts 0 and 1 go to one
   * queue, in that order. Default: 1.
   */
  readonly parts?: number;
};

export type Arrival = {
  readonly part: number;
  /** An offset, or a count of first deliveries. Null for a redelivery that tells neither. */
  readonly position: number | null;
  readonly atMs: number;
};

type Message = {
  readonly number: number;
  readonly sentMs: number;
  readonly dueMs: number;
  /** Infinity while the outcome is unknown. */
  confirmedMs: number;
  isAborted: boolean;
  readonly arrivals: Arrival[];
};

export class Flow {
  readonly name: string;
  /** When the newest confirmed message was sent. */
  lastConfirmedSendMs = -Infinity;
  /** When the newest delivered message was sent. */
  lastDeliveredSendMs = -Infinity;
  readonly #rules: FlowRules;
  readonly #report: Report;
  readonly #messages = new Map<number, Message>();
  /** Confirmed or partly delivered, and not yet delivered in full. */
  readonly #owed = new Set<Message>();

  constructor(name: string, rules: FlowRules, report: Report) {
    this.name = name;
    this.#rules = rules;
    this.#report = report;
  }

  get sentCount(): number {
    return this.#messages.size;
  }

  get owedCount(): number {
    return this.#owed.size;
  }

  /** For the report of a stall. */
  describeBacklog(): string {
    const [oldest] = this.#owed;
    return `${this.#owed.size} of ${this.sentCount} undelivered, first ${JSON.stringify(oldest)}`;
  }

  get deliveredCount(): number {
    return [...this.#messages.values()].filter((message) => this.#isComplete(message)).length;
  }

  sent(number: number, sentMs: number, dueMs = 0): void {
    const outcome = { confirmedMs: Infinity, isAborted: false, arrivals: [] };
    this.#messages.set(number, { number, sentMs, dueMs, ...outcome });
  }

  confirmed(number: number, atMs: number): void {
    const message = this.#messages.get(number) as Message;
    message.confirmedMs = atMs;
    this.lastConfirmedSendMs = Math.max(this.lastConfirmedSendMs, message.sentMs);
    if (!this.#isComplete(message)) this.#owed.add(message);
  }

  /** The producer will never commit it. */
  aborted(number: number): void {
    (this.#messages.get(number) as Message).isAborted = true;
  }

  received(number: number, arrival: Arrival): void {
    const message = this.#messages.get(number);
    if (message === undefined) {
      this.#report('K2', `${this.name}: message ${number} was never sent`);
      return;
    }
    message.arrivals.push(arrival);
    this.lastDeliveredSendMs = Math.max(this.lastDeliveredSendMs, message.sentMs);
    if (this.#isComplete(message)) this.#owed.delete(message);
    else this.#owed.add(message);
  }

  /** Every message that was confirmed before this time has delivered this part. */
  deliveredUntilMs(part: number): number {
    const waiting = [...this.#owed].filter((message) => !hasPart(message, part));
    return Math.min(...waiting.map(({ confirmedMs }) => confirmedMs));
  }

  /** Call it once the consumer has had time to drain the flow. */
  judge(isClockCorrect: boolean): void {
    let previous = -Infinity;
    for (const message of this.#messages.values()) {
      const faults = this.#faultsOf(message, isClockCorrect);
      const [position] = positionsOf(message, 0);
      // One that was due before it reached the broker is not scheduled, and may overtake others.
      const orderedUntilMs = message.dueMs || Infinity;
      if (position !== undefined && message.confirmedMs < orderedUntilMs) {
        if (this.#rules.isOrdered === true && position < previous) faults.push('out of order');
        previous = position;
      }
      for (const fault of faults) {
        this.#report(this.#rules.id, `${this.name}: ${fault}: ${JSON.stringify(message)}`);
      }
    }
  }

  #faultsOf(message: Message, isClockCorrect: boolean): string[] {
    const { arrivals, dueMs, isAborted } = message;
    const isOwed = this.#owed.has(message);
    const positions = this.#parts().map((part) => positionsOf(message, part));
    const [first = -Infinity, second = Infinity] = positions.map(([position]) => position);
    const faults = {
      lost: isOwed && arrivals.length === 0,
      'delivered in part': isOwed && arrivals.length > 0,
      'delivered after its abort': isAborted && arrivals.length > 0,
      early: isClockCorrect && arrivals.some(({ atMs }) => atMs < dueMs),
      repeated: this.#rules.isOnce === true && positions.some((each) => each.length > 1),
      'parts out of order': second < first,
    };
    return Object.entries(faults).flatMap(([fault, isFound]) => (isFound ? [fault] : []));
  }

  #isComplete(message: Message): boolean {
    return this.#parts().every((part) => hasPart(message, part));
  }

  #parts(): number[] {
    return Array.from({ length: this.#rules.parts ?? 1 }, (_, part) => part);
  }
}

function hasPart({ arrivals }: Message, part: number): boolean {
  return arrivals.some((arrival) => arrival.part === part);
}

/** Distinct, in the order of arrival. */
function positionsOf({ arrivals }: Message, part: number): number[] {
  const ofPart = arrivals.filter((arrival) => arrival.part === part);
  return [...new Set(ofPart.flatMap(({ position }) => position ?? []))];
}
