/**
 * What a handler may see of the broker. One handler decides one Kafka API: a request object in, a
 * response object out, no sockets and no files. The composition root fills this in per shard.
 */
import type { AlarmClock } from '../base/clock.js';
import type { GroupKey } from '../base/group.js';
import type { NodeId, TopicId } from '../base/units.js';
import type { ClusterImage } from '../control/image/image.js';
import type { LeaderTable } from '../control/image/leader-table.js';
import type { ControlOp, ControlResult } from '../control/operations.js';
import type { ConfigEntry } from '../control/image/topic-config.js';
import type {
  ClientContext,
  DeleteGroupResponse,
  DescribedGroup,
  GroupNamed,
  HeartbeatRequest,
  HeartbeatResponse,
  JoinRequest,
  JoinResponse,
  LeaveRequest,
  LeaveResponse,
  ListGroupsRequest,
  ListGroupsResponse,
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetDeleteRequest,
  OffsetDeleteResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
  SyncRequest,
  SyncResponse,
} from '../groups/group-types.js';
import type { OwnPartition } from '../partition/access.js';
import type { FetchSessions } from '../frontend/kafka/handlers/data/fetch-sessions.js';
import type { RecordAtQuestion, BatchSearch } from '../frontend/http/handlers/read/record-at.js';
import type { Api, Decoded, Encodable } from '../protocol/kafka/schema.js';

/** Settings that handlers look at; Kafka's names in comments. */
export type HandlerSettings = {
  /** auto.create.topics.enable */
  readonly isAutoCreate: boolean;
  /** offsets.topic.num.partitions */
  readonly offsetsPartitions: number;
  /** offsets.topic.replication.factor */
  readonly offsetsReplicationFactor: number;
  /** fetch.max.bytes */
  readonly fetchBytesMax: number;
  /** http.v2.commit.plus.one */
  readonly isV2CommitPlusOne: boolean;
  /** Highest feature level that this program understands; no setting of anybody's. */
  readonly featureLevelMax: number;
};

/** Every call a group coordinator answers: what goes in and what comes out. */
export type GroupCalls = {
  join: [JoinRequest & ClientContext, JoinResponse];
  sync: [SyncRequest, SyncResponse];
  heartbeat: [HeartbeatRequest, HeartbeatResponse];
  leave: [LeaveRequest, LeaveResponse];
  commitOffsets: [OffsetCommitRequest, OffsetCommitResponse];
  fetchOffsets: [OffsetFetchRequest, OffsetFetchResponse];
  deleteOffsets: [OffsetDeleteRequest, OffsetDeleteResponse];
  describe: [GroupNamed, DescribedGroup];
  deleteGroup: [GroupNamed, DeleteGroupResponse];
};

/**
 * Runs one call at the coordinator of `groupId` if this broker holds its partition, whichever shard
 * that is on; null when it does not.
 */
export type CallGroup = <M extends keyof GroupCalls>(
  method: M,
  groupId: string,
  request: GroupCalls[M][0],
  done: (response: GroupCalls[M][1] | null) => void,
) => void;

export type HandlerContext = {
  readonly nodeId: NodeId;
  readonly clock: AlarmClock;
  readonly settings: HandlerSettings;
  image(): ClusterImage;
  /** Whether this process has seen a topic of this name deleted. */
  wasTopicDeleted(name: string): boolean;
  /** False while this broker starts: what the image lacks may well exist. */
  isCurrent(): boolean;
  leaders(): LeaderTable;
  /** The link to that node has closed: what it led is about to have another leader. */
  isLost(nodeId: NodeId): boolean;
  /** Calls `then` once: when the image or a leader has changed, or after `msMax`. */
  afterNews(msMax: number, then: () => void): void;
  /** The controller as this node knows it; -1 for nobody. */
  controllerId(): NodeId;
  partition(group: GroupKey): OwnPartition;
  /** Asks the leader of a partition, wherever it is, to have another replica lead. */
  handOver(group: GroupKey, to: NodeId, done: (isGiving: boolean) => void): void;
  /** The first record of a compressed batch that is not older than a time; null: not known now. */
  recordAt(question: RecordAtQuestion, done: (found: BatchSearch | null) => void): void;
  readonly fetchSessions: FetchSessions;
  /** Records of a topic left for a client. */
  sent(topicId: TopicId, bytes: number, records: number): void;
  control<K extends ControlOp['kind']>(
    operation: Extract<ControlOp, { kind: K }>,
    timeoutMs: number,
  ): Promise<ControlResult<K>>;
  readonly callGroup: CallGroup;
  /** Groups of every coordinator of this broker. */
  listGroups(request: ListGroupsRequest, done: (response: ListGroupsResponse) => void): void;
  /** The next unused producer id of this broker's block. */
  nextProducerId(): Promise<number>;
  /** This node's status document as JSON. */
  status(): Promise<string>;
  /** The directory of this node, and what each of its replicas takes there. */
  logDir(): Promise<LogDir>;
  /** An administrative command as JSON, answered with JSON. */
  admin(command: string): Promise<string>;
  /** Effective settings of a topic or of this broker, for DescribeConfigs. */
  readonly configs: ConfigReader;
  readonly visitors: Visitors;
};

/** Whether a browser may speak to this node, by what it says of a request. */
export type Visitors = {
  /** `Host` names this node: by an address, or by a name that no stranger could have. */
  isOwnHost(host: string): boolean;
  /** `Origin` is a page of this machine. */
  isOwnPage(origin: string): boolean;
};

export type LogDir = {
  readonly path: string;
  /** Of the file system; -1 where it does not say. */
  readonly totalBytes: number;
  readonly usableBytes: number;
  readonly replicas: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly bytes: number;
    /** Committed records that this replica does not have yet. */
    readonly offsetLag: number;
  }[];
};

/** Values in force with their sources; `names` null for all. */
export type ConfigReader = {
  topic(
    configs: Readonly<Record<string, string>>,
    names: readonly string[] | null,
  ): readonly ConfigEntry[];
  broker(names: readonly string[] | null): readonly ConfigEntry[];
};

/** External parts of a response: bytes of a file that follow by sendfile. */
export type FileRange = {
  readonly fd: number;
  readonly filePosition: number;
  /** The bytes while they are not wholly in the file, good until the next such call; else null. */
  readonly readWaiting: () => Uint8Array | null;
};

export type RequestInfo = {
  readonly apiVersion: number;
  readonly clientId: string | null;
  /** Address of the client, without its port. */
  readonly clientHost: string;
  /** Called when the client has gone: who waits for something adds itself, and takes itself out. */
  readonly onGone: Set<() => void>;
  /** Called when the client is in a hurry: who waits for more answers with what there is. */
  readonly onHurry: Set<() => void>;
};

/** In place of an answer: closes the connection, with a reason for the log. */
export class HangUp {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

/** Calls `respond` exactly once, now or later; null means that nothing is sent (acks=0). */
export type Handler<A extends Api> = (
  context: HandlerContext,
  request: Decoded<A['request']>,
  info: RequestInfo,
  respond: (response: Encodable<A['response']> | HangUp | null) => void,
) => void;
