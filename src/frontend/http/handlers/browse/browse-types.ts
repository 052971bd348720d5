/** The JSON of topic summaries, configs and record searches. Types only: the console imports it. */

export type TopicSummary = {
  readonly name: string;
  readonly isInternal: boolean;
  readonly isQueue: boolean;
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly offlinePartitions: number;
  readonly underReplicatedPartitions: number;
  /** Retained offsets, including transaction markers and compacted ones. Null if not counted. */
  readonly records: number | null;
};

export type TopicSummaries = { readonly total: number; readonly topics: readonly TopicSummary[] };

export type PartitionSummary = {
  readonly partition: number;
  /** -1 if there is no leader. */
  readonly leader: number;
  readonly replicas: readonly number[];
  readonly inSync: readonly number[];
  /** Both are null if the leader did not respond. */
  readonly logStartOffset: number | null;
  readonly highWatermark: number | null;
};

export type TopicDetail = {
  readonly topic: TopicSummary;
  /** The number of partitions that pass the filter. */
  readonly total: number;
  readonly partitions: readonly PartitionSummary[];
};

export type TopicConfig = {
  readonly name: string;
  readonly value: string;
  readonly type: string;
  readonly source: string;
  /** The value without the topic's own setting. */
  readonly defaultValue: string;
  readonly choices: readonly string[] | null;
  readonly description: string;
};

export type TopicConfigs = { readonly configs: readonly TopicConfig[] };

type Encoding = 'base64';

/** A record as reads return it, with long fields truncated. */
export type RecordPreview = {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: string | null;
  readonly keyEncoding?: Encoding;
  readonly value: string | null;
  readonly valueEncoding?: Encoding;
  readonly headers: readonly { key: string; value: string | null; encoding?: Encoding }[];
  /** Sizes before truncation. */
  readonly keyBytes: number;
  readonly valueBytes: number;
  readonly headerCount: number;
  readonly isTruncated: boolean;
};

export type SearchRequest = {
  readonly partition?: number | undefined;
  readonly direction?: 'backward' | 'forward';
  readonly offset?: number;
  readonly time?: number | string;
  readonly cursor?: string | undefined;
  readonly until?: string;
  readonly key?: string | undefined;
  readonly keyEncoding?: 'utf8' | Encoding;
  readonly contains?: string | undefined;
  readonly filter?: string | undefined;
  readonly isolation?: 'read_committed' | 'read_uncommitted' | undefined;
  readonly limit?: number;
};

export type SearchStep = {
  readonly records: readonly RecordPreview[];
  readonly cursor: string;
  /** Where this step began. */
  readonly startCursor: string;
  readonly isDone: boolean;
  readonly scannedOffsets: number;
  readonly remainingOffsets: number;
  /** Partitions that have not been read yet. `remainingOffsets` does not include them. */
  readonly pendingPartitions: number;
  /** Partitions that this step gave up on, because their leader did not respond. */
  readonly unavailablePartitions: readonly number[];
  /** Batches that this step skipped, because they cannot be decoded. */
  readonly unreadableBatches: number;
};
