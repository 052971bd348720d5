/** A group of any protocol. The coordinator holds all kinds in one map, by group id. */
import type { ClassicGroup } from './classic/classic-group.js';
import type { ClientGroup } from './client/client-group.js';
import type { ConsumerGroup } from './consumer/consumer-group.js';
import type { ShareGroup } from './share/share-group.js';

/** A group that stores offsets. */
export type OffsetGroup = ClassicGroup | ConsumerGroup | ClientGroup;

export type Group = OffsetGroup | ShareGroup;
