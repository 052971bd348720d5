/**
 * Sends the latest report of each data partition from its dispatcher to its leader, one call at a
 * time. It is repeated for a new leader, for new settings and on request, so an idle queue causes
 * no calls. Runs on the dispatcher's shard.
 */
import type { Clock } from '../../base/clock.js';
import { formatPartitionKey, type PartitionKey } from '../../base/partition-key.js';
import type { LeaderEpoch, MonotonicMs } from '../../base/units.js';
import type { PartitionReport } from '../dispatcher/ports.js';
import type { ReportReceipt } from './report-rpc.js';
import { isLimited, type TopicBounds } from './topic-bounds.js';

/** Between retries, and between reports that no publisher waits for. */
const INTERVAL_MS = 1_000;

export type ReportSenderOptions = {
  readonly clock: Clock;
  /** Null if the topic needs no reports. A new object means new settings. */
  bounds(key: PartitionKey): TopicBounds | null;
  leaderEpoch(key: PartitionKey): LeaderEpoch;
  /** Whether the dispatcher that made the report still leads, and its topic has subscriptions. */
  isCurrent(report: PartitionReport): boolean;
  send(report: PartitionReport, done: (receipt: ReportReceipt | null) => void): void;
};

type Entry = {
  report: PartitionReport;
  isInFlight: boolean;
  sentAtMs: MonotonicMs;
  received: {
    readonly report: PartitionReport;
    readonly bounds: TopicBounds;
    readonly leaderEpoch: LeaderEpoch;
    readonly repeatAtMs: MonotonicMs;
  } | null;
};

export class ReportSender {
  readonly #options: ReportSenderOptions;
  readonly #entries = new Map<string, Entry>();
  #scanAtMs: MonotonicMs = 0;

  constructor(options: ReportSenderOptions) {
    this.#options = options;
  }

  add(report: PartitionReport): void {
    const id = formatPartitionKey(report);
    const entry = this.#entries.get(id) ?? {
      report,
      isInFlight: false,
      sentAtMs: -Infinity,
      received: null,
    };
    entry.report = report;
    this.#entries.set(id, entry);
    this.#maybeSend(entry);
  }

  tick(nowMs: MonotonicMs): void {
    if (nowMs < this.#scanAtMs) return;
    this.#scanAtMs = nowMs + INTERVAL_MS;
    for (const [id, entry] of this.#entries) {
      if (this.#options.isCurrent(entry.report)) this.#maybeSend(entry);
      else this.#entries.delete(id);
    }
  }

  #maybeSend(entry: Entry): void {
    const options = this.#options;
    const { report } = entry;
    const bounds = options.bounds(report);
    if (entry.isInFlight || bounds === null || !this.#isDue(entry, bounds)) return;
    if (!options.isCurrent(report)) return;
    entry.isInFlight = true;
    entry.sentAtMs = options.clock.monotonicMs();
    options.send(report, (receipt) => {
      entry.isInFlight = false;
      const repeatAtMs = options.clock.monotonicMs() + (receipt?.repeatInMs ?? Infinity);
      entry.received = receipt && { report, bounds, leaderEpoch: receipt.leaderEpoch, repeatAtMs };
      if (receipt !== null && entry.report !== report) this.#maybeSend(entry);
    });
  }

  #isDue({ report, received, sentAtMs }: Entry, bounds: TopicBounds): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    if (!isLimited(bounds) && nowMs < sentAtMs + INTERVAL_MS) return false;
    return (
      received?.report !== report ||
      received.bounds !== bounds ||
      received.repeatAtMs <= nowMs ||
      received.leaderEpoch < this.#options.leaderEpoch(report)
    );
  }
}
