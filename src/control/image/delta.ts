/**
 * Image updates sent between threads: the decoded records of committed batches, or a full image.
 * Shards apply them with the same pure function as the main thread and so reach the same image
 * (M1). Both forms survive structured clone.
 */
import { assert } from '../../base/assert.js';
import type { Offset, TopicId } from '../../base/units.js';
import { applyRecord, type ClusterImage } from './image.js';
import { decodeImage } from './image-codec.js';
import type { MetadataRecord } from './records.js';

export type RecordsDelta = {
  readonly kind: 'records';
  /** Applied offset before and after: `to - from === records.length`. */
  readonly from: Offset;
  readonly to: Offset;
  readonly records: readonly MetadataRecord[];
};

/** A full image from `encodeImage`, sent at startup or after installing a snapshot. */
export type FullDelta = { readonly kind: 'full'; readonly to: Offset; readonly bytes: Uint8Array };

export type ImageDelta = RecordsDelta | FullDelta;

/** What a delta touched. `everything`: compare whole images. */
export type TouchedTopics = 'everything' | ReadonlySet<TopicId>;

/** Only the frequent ones are listed. */
const UNRELATED_TO_SUBSCRIPTIONS: readonly MetadataRecord['kind'][] = [
  'outcome',
  'bind',
  'unbind',
  'put-exchange',
  'delete-exchange',
];

export function applyDelta(image: ClusterImage, delta: ImageDelta): ClusterImage {
  if (delta.kind === 'full') return decodeImage(delta.bytes);
  assert(delta.from === image.appliedOffset, 'a delta starts where the image ends', {
    from: delta.from,
    appliedOffset: image.appliedOffset,
  });
  return delta.records.reduce(applyRecord, image);
}

/** Ids of topics created, changed or deleted by a delta. */
export function touchedTopics(delta: ImageDelta): TouchedTopics {
  if (delta.kind === 'full') return 'everything';
  if (delta.records.some(canAffectAnyTopic)) return 'everything';
  const touched = new Set<TopicId>();
  for (const record of delta.records) if ('topicId' in record) touched.add(record.topicId);
  return touched;
}

/** The topics whose subscriptions a delta may affect. Null stands for all. */
export function topicsOfTouchedSubscriptions(delta: ImageDelta): TopicId[] | null {
  if (delta.kind === 'full') return null;
  const touched = new Set<TopicId>();
  for (const record of delta.records) {
    const subject = record.kind === 'put-queue' ? record.queue : record;
    if ('topicId' in subject) touched.add(subject.topicId);
    else if (!UNRELATED_TO_SUBSCRIPTIONS.includes(record.kind)) return null;
  }
  return [...touched];
}

function canAffectAnyTopic(record: MetadataRecord): boolean {
  if (record.kind === 'dynamic-configs') return record.type === 'broker';
  return record.kind === 'replace-directory';
}
