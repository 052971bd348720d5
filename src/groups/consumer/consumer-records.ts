/**
 * Records of consumer groups in __consumer_offsets, in Kafka's formats. A key is its type, the
 * group id and, for types 5, 7 and 8, the member id. A value is int16 0 and a flexible struct.
 *
 *     3 GroupMetadata             int32 groupEpoch | tag 0: int64 metadataHash
 *     5 MemberMetadata            instanceId? | rackId? | clientId | clientHost | [topic] | regex?
 *                                 | int32 rebalanceTimeout | assignor?
 *                                 | tag 0: (int32 sessionTimeout | [name, bytes])? if classic
 *                                 | tag 10000: principal (lograft's own; Kafka's tools skip it)
 *     6 TargetAssignmentMetadata  int32 assignmentEpoch | tag 0: int64 timestamp
 *     7 TargetAssignmentMember    partitions = [uuid, [int32]]
 *     8 CurrentMemberAssignment   int32 memberEpoch | int32 previousMemberEpoch | int8 state
 *                                 | partitions assigned | partitions revoking
 */
import { Reader } from '../../protocol/kafka/reader.js';
import type { Writer } from '../../protocol/kafka/writer.js';
import {
  codec,
  failCorrupt,
  readList,
  readText,
  writeList,
  writeNoTags,
  writeText,
} from '../value-codec.js';
import type { ClientContext, JoinProtocol } from '../group-types.js';
import { fromList, type PartitionSet, toList } from './partition-set.js';
import { type CurrentAssignment, MEMBER_STATES } from './reconciliation.js';

export type ConsumerMetadata = ClientContext & {
  readonly instanceId: string | null;
  readonly rackId: string | null;
  /** Sorted, without duplicates. */
  readonly topicNames: readonly string[];
  /** Empty if there is none. */
  readonly topicRegex: string;
  /** If set, the regex matches only the topics that this principal may describe. */
  readonly principal?: string;
  readonly rebalanceTimeoutMs: number;
  readonly serverAssignor: string | null;
  /** Set if the member uses the classic protocol. */
  readonly classic: {
    readonly sessionTimeoutMs: number;
    readonly protocols: readonly JoinProtocol[];
  } | null;
};

const PRINCIPAL_TAG = 10_000;

/** Types 3 and 6: an epoch, with the metadata hash or the timestamp. */
export const EPOCH_VALUE = codec<readonly [number, number]>(
  (out, [counter, tagged]) => {
    out.int32(counter);
    writeOnlyTag(out, () => out.int64(tagged));
  },
  (input) => [input.int32(), seekFirstTag(input) ? input.int64() : 0],
);

export const MEMBER_VALUE = codec<ConsumerMetadata>(
  (out, member) => {
    writeText(out, member.instanceId);
    writeText(out, member.rackId);
    writeText(out, member.clientId);
    writeText(out, member.clientHost);
    writeList(out, member.topicNames, (name) => writeText(out, name));
    writeText(out, member.topicRegex);
    out.int32(member.rebalanceTimeoutMs);
    writeText(out, member.serverAssignor);
    writeMemberTags(out, member);
  },
  (input) => ({
    instanceId: readText(input),
    rackId: readText(input),
    clientId: readText(input) ?? '',
    clientHost: readText(input) ?? '',
    topicNames: readList(input, () => readText(input) ?? ''),
    topicRegex: readText(input) ?? '',
    rebalanceTimeoutMs: input.int32(),
    serverAssignor: readText(input),
    ...readMemberTags(input),
  }),
);

export const TARGET_VALUE = codec<PartitionSet>((out, target) => {
  writePartitions(out, target);
  writeNoTags(out);
}, readPartitions);

export const CURRENT_VALUE = codec<CurrentAssignment>(
  (out, current) => {
    out.int32(current.memberEpoch);
    out.int32(current.previousMemberEpoch);
    out.int8(MEMBER_STATES.indexOf(current.state));
    writePartitions(out, current.assigned);
    writePartitions(out, current.revoking);
    writeNoTags(out);
  },
  (input) => ({
    memberEpoch: input.int32(),
    previousMemberEpoch: input.int32(),
    state: MEMBER_STATES[input.int8()] ?? failCorrupt('unknown member state'),
    assigned: readPartitions(input),
    revoking: readPartitions(input),
  }),
);

type MemberTags = Pick<ConsumerMetadata, 'classic' | 'principal'>;

function writeMemberTags(out: Writer, { classic, principal }: MemberTags): void {
  out.unsignedVarint(principal === undefined ? 1 : 2);
  writeTag(out, 0, () => writeClassic(out, classic));
  if (principal !== undefined) writeTag(out, PRINCIPAL_TAG, () => writeText(out, principal));
}

function readMemberTags(input: Reader): MemberTags {
  let tags: MemberTags = { classic: null };
  for (let left = input.unsignedVarint(); left > 0; left--) {
    const tag = input.unsignedVarint();
    const bytes = input.copy(input.unsignedVarint());
    const value = new Reader(bytes, 0, bytes.length);
    if (tag === 0) tags = { ...tags, classic: readClassic(value) };
    if (tag === PRINCIPAL_TAG) tags = { ...tags, principal: readText(value) ?? '' };
  }
  return tags;
}

function writeClassic(out: Writer, classic: ConsumerMetadata['classic']): void {
  out.bool(classic !== null);
  if (classic === null) return;
  out.int32(classic.sessionTimeoutMs);
  writeList(out, classic.protocols, ({ name, metadata }) => {
    writeText(out, name);
    out.length(metadata.length, true);
    out.raw(metadata, 0, metadata.length);
    writeNoTags(out);
  });
  writeNoTags(out);
}

function readClassic(input: Reader): ConsumerMetadata['classic'] {
  if (input.int8() <= 0) return null;
  const sessionTimeoutMs = input.int32();
  const protocols = readList(input, () => {
    const protocol = { name: readText(input) ?? '', metadata: input.copy(input.compactLength()) };
    input.skipTags();
    return protocol;
  });
  return { sessionTimeoutMs, protocols };
}

function writePartitions(out: Writer, set: PartitionSet): void {
  writeList(out, toList(set), ({ topicId, partitions }) => {
    out.uuid(topicId);
    writeList(out, partitions, (partition) => out.int32(partition));
    writeNoTags(out);
  });
}

function readPartitions(input: Reader): PartitionSet {
  const topics = readList(input, () => {
    const topic = { topicId: input.uuid(), partitions: readList(input, () => input.int32()) };
    input.skipTags();
    return topic;
  });
  return fromList(topics);
}

/** Writes a tag section that holds only tag 0. */
function writeOnlyTag(out: Writer, write: () => void): void {
  out.unsignedVarint(1);
  writeTag(out, 0, write);
}

function writeTag(out: Writer, tag: number, write: () => void): void {
  out.unsignedVarint(tag);
  out.sized(write);
}

/** Reads the tag count, tag and size. True if the value of tag 0 follows. */
function seekFirstTag(input: Reader): boolean {
  return input.unsignedVarint() > 0 && input.unsignedVarint() === 0 && input.unsignedVarint() > 0;
}
