/** Settings under which a small topic is cleaned within seconds. */

export const EAGER_CLEANER = 'log.cleaner.backoff.ms=500';

export const EAGER_COMPACTION = [
  'cleanup.policy=compact',
  'segment.ms=500',
  'min.cleanable.dirty.ratio=0',
];
