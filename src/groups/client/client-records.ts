/**
 * Records of client groups in __consumer_offsets, framed like those of consumer groups. Kafka has
 * no such groups, so the key types are far above its own.
 *
 *     type   second key field   value
 *     1000                      int64 wall time at which the group last became empty
 *     1001   clientId           host
 *     1002   topic:partition    topic | int32 partition | clientId
 *
 * A member's record only tells the next coordinator which clients to wait for.
 */
import type { WallMs } from '../../base/units.js';
import type { ConsumerRecord } from '../consumer/record-store.js';
import type { GroupEnvironment } from '../group-environment.js';
import { CLIENT_KEYS } from '../group-records.js';
import { codec, readText, writeNoTags, writeText } from '../value-codec.js';
import type { GroupQueue } from './client-calls.js';

/** What the parts of a client group use of their coordinator. */
export type ClientEnvironment = Pick<GroupEnvironment, 'deadlines' | 'now' | 'wallMs'> & {
  /** Writes records of this group, after all its earlier ones. */
  write(records: readonly ClientRecord[]): void;
  /** How many more records the coordinator takes. */
  recordsLeft(): number;
};

export type ClientRecord = Pick<ConsumerRecord, 'type' | 'memberId' | 'value'>;

export function isClientRecord({ type }: ClientRecord): boolean {
  return type >= CLIENT_KEYS.group && type <= CLIENT_KEYS.lock;
}

export const CLIENT_GROUP_VALUE = codec<WallMs>(
  (out, emptySinceMs) => {
    out.int64(emptySinceMs);
    writeNoTags(out);
  },
  (input) => input.int64(),
);

export const CLIENT_MEMBER_VALUE = codec<string>(
  (out, host) => {
    writeText(out, host);
    writeNoTags(out);
  },
  (input) => readText(input) ?? '',
);

export const CLIENT_LOCK_VALUE = codec<GroupQueue & { readonly clientId: string }>(
  (out, { topic, partition, clientId }) => {
    writeText(out, topic);
    out.int32(partition);
    writeText(out, clientId);
    writeNoTags(out);
  },
  (input) => ({
    topic: readText(input) ?? '',
    partition: input.int32(),
    clientId: readText(input) ?? '',
  }),
);
