/** Legal topic names that stress file names, folder parsing and lookups by name. */

export const LONGEST_TOPIC = 'n'.repeat(249);

export const BOUNDARY_TOPICS: readonly string[] = [
  LONGEST_TOPIC,
  // Equal to the first once it is shortened.
  `${'n'.repeat(247)}-0`,
  `t-0.${'A'.repeat(22)}-delete`,
  '-',
  't-0.unknown-stray',
  'constructor',
  '__proto__',
  '__cluster_metadata-0',
  'n'.repeat(224),
  '...',
  '.lock',
  'wal',
  'meta.properties',
  't.tmp',
  '0',
];
