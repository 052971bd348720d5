/** A log with every record type of a consumer group, with a member of each protocol. */
import type { ClientCall } from '#src/groups/client/client-calls.js';
import type { FakePartition } from '../coordinator/fake-partition.js';
import { ClientBench, member, queue, write } from '../groups/client/client-bench.js';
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

/** Feature level 4. */
export function fencedUnlockSamples() {
  const bench = new ClientBench();
  const locks = { clientId: 'a', queues: [queue(1)] };
  const calls: ClientCall[] = [
    { kind: 'lock', ...locks },
    { kind: 'prepare-unlock', ...locks, ageMs: 0 },
    { kind: 'unlock', ...locks, stamp: { instanceId: 'other', renewals: 1 } },
  ];
  return calls.map((call) => JSON.stringify([call, bench.call(call).value]));
}

/** Each call of a client group with its response, and the records that they leave. */
export function clientGroupSamples() {
  const bench = new ClientBench();
  const cursor = { instanceId: 'i', memberChanges: 1, resets: 2 };
  const calls: ClientCall[] = [
    { kind: 'sync', sourceId: 's', serial: 1, members: [member('a')], cursor: null },
    { kind: 'members' },
    { kind: 'lock', clientId: 'a', queues: [queue(1), queue(2)] },
    { kind: 'unlock', clientId: 'a', queues: [queue(2)] },
    { kind: 'commit', offsets: [write(1, 3, 'a')] },
    { kind: 'reset', offsets: [write(1, 4)] },
    { kind: 'sync', sourceId: 's', serial: 1, members: null, cursor },
    { kind: 'committed', topic: 't' },
    { kind: 'list' },
    { kind: 'delete' },
  ];
  const exchanges = calls.map((call) => JSON.stringify([call, bench.call(call).value]));
  return { exchanges, log: bench.partition };
}
