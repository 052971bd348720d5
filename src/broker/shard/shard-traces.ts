/** Writes the history of traced topics: its dispatchers' events, and its leaders' messages. */
import { concurrencyLimit } from '../../base/concurrency-limit.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { LeaderEpoch, TopicId } from '../../base/units.js';
import { isQueueTopic } from '../../control/image/subscriptions.js';
import type { TopicImage } from '../../control/image/image.js';
import { historyTopic, isTraced } from '../../control/image/trace-config.js';
import { EventWriter } from '../../delivery/trace/event-writer.js';
import { TRACE_RESULTS } from '../../observability/shard-counters.js';
import type { Partition } from '../../partition/partition.js';
import type { ShardBackend } from '../../service/backend.js';
import { appendHistory, serveHistory } from '../../service/trace/history-log.js';
import { MessageRecorder } from '../../service/trace/message-recorder.js';

/** Each step holds a few mebibytes of messages. */
const STEPS_MAX = 8;
/** Of an ordinary topic's earlier messages. A queue's are all recorded: they await delivery. */
const BACKFILL_COUNT = 10_000;

type Recording = {
  readonly historyId: TopicId;
  readonly leaderEpoch: LeaderEpoch;
  readonly recorder: MessageRecorder;
  isBusy: boolean;
};

export class ShardTraces {
  readonly events: EventWriter;
  readonly #backend: ShardBackend;
  readonly #find: (key: PartitionKey) => Partition | undefined;
  readonly #traced = new Map<TopicId, TopicImage>();
  readonly #recordings = new WeakMap<Partition, Recording>();
  readonly #limit = concurrencyLimit(STEPS_MAX);

  constructor(backend: ShardBackend, find: (key: PartitionKey) => Partition | undefined) {
    this.#backend = backend;
    this.#find = find;
    serveHistory(backend, find);
    this.events = new EventWriter({
      clock: backend.clock,
      historyOf: (topicId) => historyTopic(backend.image(), topicId)?.topicId,
      append: (historyId, records) => appendHistory(backend, historyId, records),
      count: this.#count,
    });
  }

  isTraced(topicId: TopicId): boolean {
    return this.#traced.has(topicId);
  }

  /** `touched` is null if any topic may have changed. */
  imageChanged(touched: readonly TopicId[] | null): void {
    const { topicsById } = this.#backend.image();
    if (touched === null) this.#traced.clear();
    for (const topicId of touched ?? topicsById.keys()) {
      const topic = topicsById.get(topicId);
      if (topic !== undefined && isTraced(topic.configs)) this.#traced.set(topicId, topic);
      else this.#traced.delete(topicId);
    }
  }

  tick(): void {
    for (const topic of this.#traced.values()) {
      const { topicId, partitions } = topic;
      const historyId = historyTopic(this.#backend.image(), topicId)?.topicId;
      if (historyId === undefined) continue;
      for (const { partition } of partitions) {
        const replica = this.#find({ topicId, partition });
        if (replica?.replica.isServing) this.#maybeRecord(topic, replica, historyId);
      }
    }
  }

  close(): void {
    this.#traced.clear();
    this.events.close();
  }

  readonly #count = (result: (typeof TRACE_RESULTS)[number], count: number): void => {
    this.#backend.counters.add('traceEvents', TRACE_RESULTS.indexOf(result), count);
  };

  #maybeRecord(topic: TopicImage, partition: Partition, historyId: TopicId): void {
    const { group: key, log, replica } = partition;
    const { leaderEpoch, highWatermark } = replica;
    let recording = this.#recordings.get(partition);
    if (recording?.historyId !== historyId || recording.leaderEpoch !== leaderEpoch) {
      const backfillOffset = isQueueTopic(topic) ? 0 : highWatermark - BACKFILL_COUNT;
      const startOffset = Math.max(log.logStartOffset, backfillOffset);
      const options = { backend: this.#backend, key, historyId, startOffset, count: this.#count };
      recording = { historyId, leaderEpoch, recorder: new MessageRecorder(options), isBusy: false };
      this.#recordings.set(partition, recording);
    }
    if (recording.isBusy || !recording.recorder.isBehind(highWatermark)) return;
    void this.#catchUp(partition, recording);
  }

  /** Ends at the high watermark of its start, so that a busy partition writes in batches. */
  async #catchUp(partition: Partition, recording: Recording): Promise<void> {
    const { group, log, replica } = partition;
    const { highWatermark } = replica;
    const { recorder } = recording;
    const step = async (): Promise<boolean> =>
      this.isTraced(group.topicId) &&
      replica.isServing &&
      recorder.step(Math.min(log.logStartOffset, highWatermark), highWatermark);
    recording.isBusy = true;
    while (recorder.isBehind(highWatermark)) if (!(await this.#limit(step))) break;
    recording.isBusy = false;
  }
}
