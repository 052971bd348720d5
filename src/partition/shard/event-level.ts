/** How loudly a shard logs what its replicas tell. */
import type { RaftEvent } from '../../raft/ready.js';
import type { ReplicaEvent } from '../../replication/replica.js';

type Kind = (RaftEvent | ReplicaEvent)['kind'];

/** Said by many groups at once whenever a node goes. */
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
