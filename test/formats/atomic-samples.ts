/** The records and snapshot of atomic commits, and their calls between nodes. */
import {
  ATOMIC_METHOD,
  type AtomicCall,
  type AtomicResponse,
} from '#src/delivery/atomic/atomic-calls.js';
import { formatToken } from '#src/delivery/atomic/commit-token.js';
import { encodeHalfChange, type HalfChange } from '#src/delivery/half/half-records.js';
import { HalfStore } from '#src/delivery/half/half-store.js';
import { DEFAULT_HALF_LIMITS } from '#src/delivery/half/limits.js';
import { idKeyOf } from '#src/service/atomic/atomic-commits.js';
import { coordinatorFor } from '#src/service/atomic/coordinator-client.js';

const token = formatToken(2, 'u');
const lane = 'topic:1';
const body = Uint8Array.of(1);
const target = { topicId: 'topic', partition: 1, subscriptionId: 2 };
const runs = [{ baseOffset: 3, count: 4, attempt: 5, generation: 6 }];

export function atomicSamples() {
  const id = idKeyOf('User:a', 'i');
  const sends = [{ lane, sizes: [1] }];
  const changes: HalfChange[] = [
    { kind: 'send', body },
    { kind: 'commit', token, id, atMs: 7, firstSerial: 0, sends, acks: [target] },
    { kind: 'forget', keys: [token] },
    { kind: 'acked', token: formatToken(2, 'v') },
  ];
  const records = changes.map(encodeHalfChange).map((r) => `${r.key} ${r.value?.length ?? null}`);
  const store = new HalfStore(DEFAULT_HALF_LIMITS);
  for (const change of changes) store.apply(change);
  const acks = [{ target, leases: [{ consumerId: 'c', runs }] }];
  const requests: AtomicCall[] = [
    { kind: 'commit', token, id, sends: [{ lane, bodies: [body] }], acks },
    { kind: 'describe', id },
    { kind: 'forget', keys: [id] },
    { kind: 'resolve', token },
  ];
  const responses: AtomicResponse[] = [
    { kind: 'committed', isDuplicate: true },
    ...(['stale', 'absent', 'pending', 'full', 'unavailable'] as const).map((kind) => ({ kind })),
  ];
  const calls = [
    ...requests.filter(ATOMIC_METHOD.isRequest),
    ...responses.filter(ATOMIC_METHOD.isResponse),
  ];
  return {
    coordinator: coordinatorFor(id),
    records,
    snapshot: store.snapshot().toString(),
    [ATOMIC_METHOD.name]: calls.map((call) => JSON.stringify(call)),
  };
}
