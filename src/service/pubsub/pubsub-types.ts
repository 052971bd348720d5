/** What front ends pass to `service.pubsub` and get from it. */
import type { LograftError } from '../../base/errors.js';
import type { RecordHeader } from '../../records/record-writer.js';
import type { LogRecord } from '../../records/records.js';

export type Publication = {
  /** In MQTT's form. */
  readonly name: string;
  /** The bytes must not change until the call completes. */
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  /** Also replaces the name's retained message. An empty value deletes that. */
  readonly isRetained?: boolean;
};

export type PublishDone = (error: LograftError | null) => void;

/** All subscribers of a thread get the same object, so it can be the key of a WeakMap. */
export type TopicMessage = LogRecord & {
  readonly name: string;
  readonly sizeBytes: number;
  /** From `lograft-ttl-ms`, or Infinity. */
  readonly expiresAtMs: number;
};

export type TopicListener = {
  /** Called once per message, however many patterns match. */
  onMessage(message: TopicMessage): void;
  /** The log was deleted or truncated. Nothing more is delivered. */
  onClosed(error: LograftError): void;
};

export type RetainedPage = {
  /** Their offset is -1. */
  readonly messages: readonly TopicMessage[];
  /** Where the next page starts, or null after the last. Any page may be empty. */
  readonly next: string | null;
};
