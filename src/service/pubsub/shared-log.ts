/** Creates the log that all publish-subscribe topics share, and finds its end. One per thread. */
import { LograftError } from '../../base/errors.js';
import type { Offset, TopicId } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { FEATURE_LEVEL_QUEUES } from '../../control/image/records.js';
import { isQueueTopic } from '../../control/image/subscriptions.js';
import type { ControlResult } from '../../control/operations.js';
import { PUBSUB_TOPIC } from '../../delivery/filter/topic-patterns.js';
import type { Backend } from '../backend.js';
import { queryOffset } from '../queues/start-offsets.js';
import { topicRules } from '../topic-rules.js';

/** A body of 16 MiB, with its name and properties. */
const BATCH_BYTES_MAX = 18 << 20;
const CREATE_MS_MAX = 10_000;
const CREATE_RETRY_MS = 100;

/** Offsets mean nothing in a log that was deleted and created again, so they come with its id. */
export type LogEnd = { readonly topicId: TopicId; readonly offset: Offset };

export class SharedLog {
  readonly #backend: Backend;
  #creating: Promise<TopicImage> | null = null;
  #nextEnd: Promise<LogEnd> | null = null;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Null if it has to be created. @throws LograftError INVALID_REQUEST */
  find(): TopicImage | null {
    const backend = this.#backend;
    const { topics, featureLevel } = backend.image();
    if (!backend.isCurrent()) return null;
    if (featureLevel < FEATURE_LEVEL_QUEUES) {
      refuse(`publish-subscribe needs feature level ${FEATURE_LEVEL_QUEUES}: upgrade all nodes`);
    }
    const topic = topics.get(PUBSUB_TOPIC);
    if (topic === undefined) return null;
    const { length } = topic.partitions;
    if (length !== 1) refuseLog(`has ${length} partitions instead of one`);
    if (isQueueTopic(topic)) refuseLog('is a queue');
    if (topicRules(backend, topic).isKeyRequired) refuseLog('is compacted');
    return topic;
  }

  /** Rejects with LograftError INVALID_REQUEST or TIMED_OUT. */
  async open(): Promise<TopicImage> {
    const topic = this.find();
    if (topic !== null) return topic;
    this.#creating ??= this.#create().finally(() => {
      this.#creating = null;
    });
    return this.#creating;
  }

  /** Above every record that was confirmed before the call. The calls of a turn share a query. */
  end(): Promise<LogEnd> {
    this.#nextEnd ??= new Promise<void>((resolve) => this.#backend.clock.soon(resolve)).then(() => {
      this.#nextEnd = null;
      return this.#queryEnd();
    });
    return this.#nextEnd;
  }

  async #queryEnd(): Promise<LogEnd> {
    const { topicId } = await this.open();
    const key = { topicId, partition: 0 };
    return { topicId, offset: (await queryOffset(this.#backend, key, { kind: 'latest' })).offset };
  }

  async #create(): Promise<TopicImage> {
    const backend = this.#backend;
    const deadlineMs = backend.clock.monotonicMs() + CREATE_MS_MAX;
    let reason = 'this node is starting';
    do {
      if (backend.isCurrent()) reason = await this.#requestCreation();
      await new Promise<void>((resolve) => backend.afterMetadataChange(CREATE_RETRY_MS, resolve));
      const topic = this.find();
      if (topic !== null) return topic;
    } while (backend.clock.monotonicMs() < deadlineMs);
    throw new LograftError('TIMED_OUT', `cannot create the topic ${PUBSUB_TOPIC}: ${reason}`);
  }

  /** Returns why the topic may still be missing. */
  async #requestCreation(): Promise<string> {
    const configs = { 'max.message.bytes': String(BATCH_BYTES_MAX), 'cleanup.policy': 'delete' };
    const layout = { partitions: 1, replicationFactor: -1, assignments: null };
    const topics = [{ name: PUBSUB_TOPIC, ...layout, configs }];
    try {
      const operation = { kind: 'createTopics', topics, isValidateOnly: false } as const;
      const result = await this.#backend.control(operation, CREATE_MS_MAX);
      const [outcome] = (result as ControlResult<'createTopics'>).value;
      return outcome?.message ?? outcome?.error ?? 'this node is behind the controller';
    } catch (error) {
      if (error instanceof LograftError) return error.message;
      throw error;
    }
  }
}

function refuseLog(problem: string): never {
  refuse(`publish-subscribe needs the topic ${PUBSUB_TOPIC}, but it ${problem}: delete it`);
}

function refuse(message: string): never {
  throw new LograftError('INVALID_REQUEST', message);
}
