/** A group of either protocol. */
import type { ClassicGroup } from './classic/classic-group.js';
import type { ConsumerGroup } from './consumer/consumer-group.js';

export type Group = ClassicGroup | ConsumerGroup;
