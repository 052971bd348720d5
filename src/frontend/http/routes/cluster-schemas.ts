/** The response schemas of the `/cluster/…` routes. `cluster-types.ts` has the same as types. */
import Type from 'typebox';
import { ELECTION_REASONS } from '../../../observability/shard-counters.js';
import { nullable } from './queues/message-schemas.js';

const integer = Type.Integer();
const described = (description: string) => Type.Integer({ description });
const nodeIds = Type.Array(integer);
const timeMs = described('milliseconds since the Unix epoch');

const traffic = (description: string) =>
  Type.Object(
    { bytesIn: integer, recordsIn: integer, bytesOut: integer, recordsOut: integer },
    { description },
  );
const latency = (description: string) =>
  nullable(Type.Object({ p50Ms: Type.Number(), p99Ms: Type.Number() }, { description }));

const Activity = Type.Object({
  totals: traffic('since each reporting node started'),
  perSecond: traffic('over the last one to two seconds, like the latencies'),
  commitLatency: latency('from the append on a leader to the commit by a quorum'),
  produceLatency: latency('of Kafka and HTTP produce requests'),
});

const Partition = Type.Object({
  topic: Type.String(),
  partition: integer,
  leaderId: described('-1 if there is none'),
  leaderEpoch: integer,
  replicas: nodeIds,
  inSync: nodeIds,
  highWatermark: nullable(integer),
  lag: nullable(
    Type.Array(Type.Object({ nodeId: integer, records: integer }), {
      description: 'the replicas that lack committed records',
    }),
  ),
});

const Node = Type.Object({
  nodeId: integer,
  state: Type.Enum(['up', 'fenced', 'unreachable']),
  rack: nullable(Type.String()),
  leaders: integer,
  replicas: integer,
  outOfSyncReplicas: integer,
  lagRecords: described('committed records that its replicas lack'),
  isDiskLow: Type.Boolean(),
  rssBytes: nullable(integer),
  uptimeMs: nullable(integer),
  activity: nullable(Activity),
});

const Local = Type.Object(
  {
    nodes: Type.Array(
      Type.Object({ nodeId: integer, process: Type.Enum(['running', 'paused', 'stopped']) }),
    ),
    load: nullable(
      Type.Object({ recordsPerSecond: integer, seconds: integer, startedAtMs: timeMs }),
    ),
    loadError: nullable(Type.String({ description: 'why the last test load could not run' })),
  },
  { description: 'only on a local cluster, and with ALTER on the cluster' },
);

export const Overview = Type.Object({
  nodeId: described('the node that responded'),
  clusterId: nullable(Type.String()),
  controllerId: described('-1 if there is none'),
  timeMs,
  nodes: Type.Array(Node),
  partitions: Type.Object({ total: integer, leaderless: integer, underReplicated: integer }),
  worstPartitions: Type.Array(Partition, { description: 'leaderless ones first, then by lag' }),
  activity: Activity,
  local: nullable(Local),
});

export const Partitions = Type.Object({
  total: described('how many partitions match'),
  partitions: Type.Array(Partition),
});

export const Elections = Type.Object({
  events: Type.Array(
    Type.Object({
      group: Type.Enum(['metadata', 'partitions']),
      firstMs: timeMs,
      lastMs: timeMs,
      reason: Type.Enum([...ELECTION_REASONS], { description: 'the most frequent one' }),
      count: integer,
      winners: Type.Array(Type.Object({ nodeId: integer, count: integer })),
      elections: Type.Array(
        Type.Object({
          topic: Type.String(),
          partition: integer,
          leaderId: integer,
          leaderEpoch: integer,
        }),
        { description: 'the first few' },
      ),
    }),
  ),
});
