/**
 * Records of share groups in __consumer_offsets, in Kafka's formats and framed like those of
 * consumer groups. Assignments are computed from the members and topics, so they have no records.
 *
 *     10 ShareGroupMemberMetadata  rackId? | clientId | clientHost | [topic]
 *     11 ShareGroupMetadata        int32 groupEpoch | int64 hash of the assignment
 */
import { codec, readList, readText, writeList, writeNoTags, writeText } from '../value-codec.js';
import type { ClientContext } from '../group-types.js';

export type ShareMetadata = ClientContext & {
  readonly rackId: string | null;
  /** Sorted, without duplicates. */
  readonly topicNames: readonly string[];
};

export const SHARE_GROUP_VALUE = codec<readonly [groupEpoch: number, hash: number]>(
  (out, [groupEpoch, hash]) => {
    out.int32(groupEpoch);
    out.int64(hash);
    writeNoTags(out);
  },
  (input) => [input.int32(), input.int64()],
);

export const SHARE_MEMBER_VALUE = codec<ShareMetadata>(
  (out, { rackId, clientId, clientHost, topicNames }) => {
    for (const text of [rackId, clientId, clientHost]) writeText(out, text);
    writeList(out, topicNames, (name) => writeText(out, name));
    writeNoTags(out);
  },
  (input) => ({
    rackId: readText(input),
    clientId: readText(input) ?? '',
    clientHost: readText(input) ?? '',
    topicNames: readList(input, () => readText(input) ?? ''),
  }),
);
