/** A log with every record type of a consumer group, with a member of each protocol. */
import type { FakePartition } from '../coordinator/fake-partition.js';
import { ConsumerBench, classicOwning } from '../groups/consumer/consumer-bench.js';

export function consumerGroupLog(): FakePartition {
  const bench = new ConsumerBench();
  bench.call('a', 0, {
    instanceId: 'i',
    rackId: 'r',
    subscribedTopicRegex: 't.*',
    serverAssignor: 'range',
  });
  bench.join('', classicOwning([]));
  bench.call('a', 2);
  return bench.partition;
}

/** A member whose regex is subject to ACLs, so that its record carries the principal. */
export function restrictedMemberLog(): FakePartition {
  const bench = new ConsumerBench();
  bench.call('a', 0, { subscribedTopicRegex: 't.*', principal: 'User:alice' });
  return bench.partition;
}

export function shareGroupLog(): FakePartition {
  const bench = new ConsumerBench();
  const member = { memberId: 'a', memberEpoch: 0, rackId: 'r', clientId: 'c', clientHost: '/h' };
  bench.coordinator.shareHeartbeat(
    { ...member, groupId: 's', subscribedTopicNames: ['t'] },
    () => {},
  );
  return bench.partition;
}
