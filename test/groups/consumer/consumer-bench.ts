/** The coordinator test bench, with topics and the requests of the consumer protocol. */
import type {
  ConsumerHeartbeatRequest,
  ConsumerHeartbeatResponse,
  DescribedConsumerGroup,
} from '#src/groups/consumer/consumer-types.js';
import type { GroupTuning } from '#src/groups/limits.js';
import { encodeAssignment, encodeSubscription } from '#src/protocol/kafka/consumer-protocol.js';
import { type Answer, GROUP, GroupBench, type JoinOptions, mustBe } from '../group-bench.js';
import { topicCreatedAt } from '../topic-catalog.js';

type Fields = Partial<ConsumerHeartbeatRequest>;

/** Every field of a member that subscribes to topic `t` and owns these partitions of it. */
export function owning(partitions: readonly number[]): Fields {
  const topicPartitions =
    partitions.length === 0 ? [] : [{ topicId: topicCreatedAt(0).topicId, partitions }];
  return { rebalanceTimeoutMs: 5_000, subscribedTopicNames: ['t'], topicPartitions };
}

export function assignmentOf(partitions: readonly number[]): Buffer {
  return encodeAssignment(new Map([['t', partitions]]));
}

/** A classic join with a version 1 subscription to `t`. */
export function classicOwning(partitions: readonly number[]): JoinOptions {
  const bytes = Buffer.concat([
    encodeSubscription(['t']),
    assignmentOf(partitions).subarray(2, -4),
  ]);
  bytes.writeInt16BE(1);
  return { protocols: [['range', bytes]] };
}

export function assigned({ assignment }: ConsumerHeartbeatResponse): number[] | undefined {
  return assignment?.flatMap(({ partitions }) => partitions);
}

export class ConsumerBench extends GroupBench {
  constructor(tuning: Partial<GroupTuning> = {}) {
    super(tuning);
    this.setTopics({ t: 4 });
  }

  setTopics(counts: Record<string, number>, featureLevel = 3): void {
    const all = Object.entries(counts).map(([name, length], i) => ({
      ...topicCreatedAt(i),
      name,
      isInternal: name.startsWith('__'),
      partitions: { length },
    }));
    this.topics = {
      featureLevel,
      topics: new Map(all.map((topic) => [topic.name, topic])),
      topicsById: new Map(all.map((topic) => [topic.topicId, topic])),
    };
  }

  hide(...hidden: string[]): void {
    this.hidden = new Set(hidden);
    this.topics &&= { ...this.topics, acls: this.hidden };
  }

  send(
    memberId: string,
    memberEpoch: number,
    fields: Fields = {},
  ): Answer<ConsumerHeartbeatResponse> {
    const answer: Answer<ConsumerHeartbeatResponse> = { value: null };
    const request = {
      groupId: GROUP,
      memberId,
      memberEpoch,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: -1,
      subscribedTopicNames: null,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: null,
      clientId: 'c',
      clientHost: '/127.0.0.1',
      ...(memberEpoch === 0 && owning([])),
      ...fields,
    };
    this.coordinator.consumerHeartbeat(request, (response) => {
      answer.value = response;
    });
    return answer;
  }

  call(memberId: string, memberEpoch: number, fields: Fields = {}): ConsumerHeartbeatResponse {
    return mustBe(this.send(memberId, memberEpoch, fields));
  }

  described(): DescribedConsumerGroup {
    const answer: Answer<DescribedConsumerGroup> = { value: null };
    this.coordinator.describeConsumerGroup({ groupId: GROUP }, (group) => {
      answer.value = group;
    });
    return mustBe(answer);
  }

  get groupType(): string | undefined {
    return this.coordinator.active?.groups.get(GROUP)?.type;
  }
}
