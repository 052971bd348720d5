/** The `trace.` configs of a topic, and the history topic that they stand for. Pure. */
import { historyTopicName } from '../../base/partition-key.js';
import type { TopicId } from '../../base/units.js';
import { topicConfigByName } from '../../config/topic-config-registry.js';
import type { ClusterImage, TopicImage } from './image.js';
import type { Configs } from './topic-config.js';

export const HISTORY_BATCH_BYTES_MAX = 512 << 10;
const SEGMENT_BYTES_MAX = 64 << 20;
/** Retention deletes whole segments, so a history has about this many. */
const SEGMENTS = 8;

export function isTraced(configs: Configs): boolean {
  return configs['trace.enable']?.trim().toLowerCase() === 'true';
}

/** It exists exactly while the topic is traced. */
export function historyTopic(image: ClusterImage, topicId: TopicId): TopicImage | undefined {
  return image.topics.get(historyTopicName(topicId));
}

export function traceRetention(configs: Configs, unit: 'ms' | 'bytes'): number {
  const name = `trace.retention.${unit}`;
  const value = Number(configs[name] ?? topicConfigByName(name)?.fixedDefault);
  return Math.min(value, Number.MAX_SAFE_INTEGER);
}

/** Sets whatever a broker's defaults could otherwise break. */
export function historyConfigs(configs: Configs): Configs {
  const [ms, bytes] = [traceRetention(configs, 'ms'), traceRetention(configs, 'bytes')];
  const segmentBytes = Math.min(Math.ceil(bytes / SEGMENTS), SEGMENT_BYTES_MAX);
  return {
    'cleanup.policy': 'delete',
    'max.message.bytes': String(HISTORY_BATCH_BYTES_MAX),
    'retention.bytes': String(bytes),
    'retention.ms': String(ms),
    'segment.bytes': String(Math.max(segmentBytes, HISTORY_BATCH_BYTES_MAX)),
    'segment.ms': String(Math.ceil(ms / SEGMENTS)),
  };
}
