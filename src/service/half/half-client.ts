/** Calls the coordinator of a producer group from any thread, and retries during a failover. */
import { LograftError } from '../../base/errors.js';
import { HALF_MESSAGES_TOPIC } from '../../base/partition-key.js';
import { FEATURE_LEVEL_QUEUES } from '../../control/image/records.js';
import { COMMIT_TIMEOUT_MS } from '../../coordinator/limits.js';
import { partitionFor } from '../../coordinator/partition-for.js';
import {
  HALF_METHOD,
  type HalfRequest,
  type HalfResponse,
  UNAVAILABLE,
} from '../../delivery/half/half-calls.js';
import { HALF_BATCH_BYTES_MAX } from '../../delivery/half/limits.js';
import type { Backend } from '../backend.js';
import { ensureTopic } from '../internal-topics.js';

export const HALF_PARTITIONS = 3;
const RETRY_MS = 50;
const RETRY_MS_MAX = 10_000;

/** `signal` ends a poll. Rejects with TIMED_OUT, after which the request may have been applied. */
export async function callHalfCoordinator(
  backend: Backend,
  request: HalfRequest,
  signal?: AbortSignal,
): Promise<HalfResponse> {
  const { clock } = backend;
  const { call } = request;
  const waitUntilMs = clock.monotonicMs() + (call.kind === 'poll' ? call.waitMs : 0);
  for (;;) {
    await ensureHalfTopic(backend);
    if (signal?.aborted) return { kind: 'checks', checks: [] };
    const waitMs = Math.max(0, Math.ceil(waitUntilMs - clock.monotonicMs()));
    const remaining = call.kind === 'poll' ? { ...request, call: { ...call, waitMs } } : request;
    const response = await attempt(backend, remaining, waitMs + COMMIT_TIMEOUT_MS, signal);
    if (response.kind !== 'unavailable') return response;
    if (clock.monotonicMs() >= waitUntilMs + RETRY_MS_MAX) {
      const text = 'the coordinator of the producer group is unavailable: repeat the request';
      throw new LograftError('TIMED_OUT', text);
    }
    await new Promise<void>((resolve) => backend.afterMetadataChange(RETRY_MS, resolve));
  }
}

export async function ensureHalfTopic(backend: Backend): Promise<void> {
  if (backend.image().featureLevel >= FEATURE_LEVEL_QUEUES) {
    await ensureTopic(backend, HALF_MESSAGES_TOPIC, {
      partitions: HALF_PARTITIONS,
      replicationFactor: backend.settings.transactionsReplicationFactor,
      batchBytesMax: HALF_BATCH_BYTES_MAX,
    });
  } else if (backend.isCurrent()) {
    const text = `half messages need feature level ${FEATURE_LEVEL_QUEUES}: upgrade all nodes`;
    throw new LograftError('INVALID_REQUEST', text);
  }
}

async function attempt(
  backend: Backend,
  request: HalfRequest,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<HalfResponse> {
  const topic = backend.image().topics.get(HALF_MESSAGES_TOPIC);
  if (topic === undefined) return UNAVAILABLE;
  const partition = partitionFor(request.group, topic.partitions.length);
  const key = { topicId: topic.topicId, partition };
  let abort = (): void => {};
  const response = await new Promise<HalfResponse>((resolve) => {
    const cancel = backend.rpc.call(HALF_METHOD, { key, request, timeoutMs }, (result) => {
      resolve(result.error === null ? result.response : UNAVAILABLE);
    });
    abort = () => {
      cancel();
      resolve(UNAVAILABLE);
    };
    signal?.addEventListener('abort', abort);
  });
  signal?.removeEventListener('abort', abort);
  return response;
}
