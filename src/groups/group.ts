/** A group of either protocol. The coordinator holds both kinds in one map, by group id. */
import type { ClassicGroup } from './classic/classic-group.js';
import type { ConsumerGroup } from './consumer/consumer-group.js';

export type Group = ClassicGroup | ConsumerGroup;
