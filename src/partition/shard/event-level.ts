/** How loudly a shard logs what its replicas tell. */
import type { RaftEvent } from '../../raft/ready.js';
import type { ReplicaEvent } from '../../replication/replica.js';

type Kind = (RaftEvent | ReplicaEvent)['kind'];

/** Many groups emit these at once when a node fails. */
const QUIET: ReadonlySet<Kind> = new Set<Kind>(['pre-vote', 'campaign']);
const LOUD: ReadonlySet<Kind> = new Set<Kind>([
  'possible-data-loss',
  'follower-lost-data',
  'append-refused',
  'storage-full',
  'malformed',
]);

export function levelOf({ kind }: RaftEvent | ReplicaEvent): 'debug' | 'info' | 'error' {
  if (QUIET.has(kind)) return 'debug';
  return LOUD.has(kind) ? 'error' : 'info';
}
