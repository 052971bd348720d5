/** A move's plan, the records and snapshot of half messages, and their calls between nodes. */
import { HALF_METHOD, type HalfCall, type HalfResponse } from '#src/delivery/half/half-calls.js';
import {
  encodeHalfChange,
  type HalfChange,
  type OpenMessage,
} from '#src/delivery/half/half-records.js';
import { HalfStore } from '#src/delivery/half/half-store.js';
import { DEFAULT_HALF_LIMITS } from '#src/delivery/half/limits.js';
import {
  MOVE_METHOD,
  type TargetRequest,
  type TargetResponse,
} from '#src/delivery/moves/move-target.js';
import type { MoveCause } from '#src/delivery/moves/mover-port.js';
import { encodePlan } from '#src/delivery/moves/plan.js';

const topic = 't';
const requester = { principal: 'User:a', host: '127.0.0.1' };
const policy = { checkAfterMs: 1, checkIntervalMs: 2, checksMax: 3, timeoutMs: 4 };
const body = Uint8Array.of(1);

export function moveSamples() {
  const source = { topic, topicId: 'AAAAAAAAAAAAAAAAAAAAAg', partition: 1 };
  const causes: MoveCause[] = [
    { kind: 'dead-letter', topic, subscription: 's', reason: 'rejected', detail: 'd', attempts: 2 },
    { kind: 'redrive', topic, requester },
    { kind: 'commit', topic, partition: 3 },
    {
      kind: 'exchange',
      target: { vhost: '/', queue: 'q', exchange: 'x', routingKey: 'k' },
      atMs: 7,
      subscription: 's',
      reason: 'expired',
      detail: null,
      attempts: 0,
    },
  ];
  const items = causes.map((cause, offset) => ({ offset, cause }));
  const batches = [{ ...source, createdAt: 4, offsets: [0, 1, 2, 3], headers: { 3: { h: 'v' } } }];
  const plan = encodePlan({ producerId: 5, producerEpoch: 6, source, items, batches });
  const calls: (TargetRequest | TargetResponse)[] = [
    { kind: 'check', sizes: [1] },
    { kind: 'append', batch: body },
    { kind: 'failed', reason: 'r', fitting: [1], isFull: true },
  ];
  return { plan: plan.toString(), [MOVE_METHOD.name]: calls };
}

export function halfMessageSamples() {
  const changes: HalfChange[] = [
    { kind: 'prepare', message: message(0), body },
    { kind: 'prepare', message: message(1), body },
    { kind: 'relocate', serial: 1, bodyOffset: 2, body },
    { kind: 'check', serials: [1], atMs: 9 },
    { kind: 'decide', serials: [0, 1], state: 'committed' },
    { kind: 'publish', topic, serials: [0] },
    { kind: 'plan', topic, serials: [1], plan: 'e30=' },
  ];
  const records = changes.map(encodeHalfChange).map((r) => `${r.key} ${r.value?.length ?? null}`);
  const store = new HalfStore(DEFAULT_HALF_LIMITS);
  for (const change of changes) store.apply(change);
  const named = { id: 'i', topic, checks: 1 };
  const calls: (HalfCall | HalfResponse)[] = [
    { kind: 'prepare', id: 'i', topic, partition: 1, body, policy },
    { kind: 'decide', id: 'i', decision: 'rolled-back' },
    { kind: 'describe', id: 'i' },
    { kind: 'poll', countMax: 1, waitMs: 2 },
    { kind: 'status', status: { ...named, state: 'expired', isPublished: false, refusal: null } },
    { kind: 'checks', checks: [{ ...named, preparedAtMs: 2, body }] },
  ];
  return { records, snapshot: store.snapshot().toString(), [HALF_METHOD.name]: calls };
}

function message(serial: number): OpenMessage {
  return {
    group: 'g',
    id: `${serial}`,
    topic,
    partition: 5,
    policy,
    serial,
    preparedAtMs: 6,
    state: 'prepared',
    checks: 0,
    checkAtMs: 7,
    bodyCrc: 8,
    bodyBytes: 1,
    bodyOffset: serial,
  };
}
