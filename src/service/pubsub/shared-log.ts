/** Creates the log that all publish-subscribe topics share, and finds its end. One per thread. */
import { LograftError } from '../../base/errors.js';
import type { Offset, TopicId } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { FEATURE_LEVEL_QUEUES } from '../../control/image/records.js';
import {
  SHARED_LOG_BATCH_BYTES_MAX,
  sharedLogName,
  sharedLogProblem,
} from '../../control/image/reserved-names.js';
import type { ControlResult } from '../../control/operations.js';
import { PUBSUB_TOPIC } from '../../delivery/filter/topic-patterns.js';
import type { Backend } from '../backend.js';
import { queryOffset } from '../queues/start-offsets.js';
import { topicRules } from '../topic-rules.js';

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

  /** The topic may not exist yet. */
  get name(): string {
    const image = this.#backend.image();
    return sharedLogName(image, this.#isCompacted(image.topics.get(PUBSUB_TOPIC)));
  }

  /** Null if it has to be created. @throws LograftError INVALID_REQUEST */
  find(): TopicImage | null {
    const backend = this.#backend;
    const { topics, featureLevel } = backend.image();
    if (!backend.isCurrent()) return null;
    if (featureLevel < FEATURE_LEVEL_QUEUES) {
      refuse(`publish-subscribe needs feature level ${FEATURE_LEVEL_QUEUES}: upgrade all nodes`);
    }
    const topic = topics.get(this.name);
    if (topic === undefined) return null;
    const problem = sharedLogProblem(
      topic.partitions.length,
      topic.configs,
      this.#isCompacted(topic),
    );
    if (problem === null) return topic;
    refuse(`publish-subscribe needs the topic ${topic.name}, but it ${problem}: delete it`);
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

  #isCompacted(topic: TopicImage | undefined): () => boolean {
    return () => topic !== undefined && topicRules(this.#backend, topic).isKeyRequired;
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
    throw new LograftError('TIMED_OUT', `cannot create the topic ${this.name}: ${reason}`);
  }

  /** Returns why the topic may still be missing. */
  async #requestCreation(): Promise<string> {
    const configs = {
      'max.message.bytes': String(SHARED_LOG_BATCH_BYTES_MAX),
      'cleanup.policy': 'delete',
    };
    const layout = { partitions: 1, replicationFactor: -1, assignments: null };
    const topics = [{ name: this.name, ...layout, configs }];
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

function refuse(message: string): never {
  throw new LograftError('INVALID_REQUEST', message);
}
