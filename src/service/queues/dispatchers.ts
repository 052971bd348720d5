/** Calls the dispatchers of a subscription's partitions. The caller has authorized the call. */
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { TopicImage } from '../../control/image/image.js';
import type { DispatcherCalls } from '../../delivery/dispatcher-calls.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { Backend } from '../backend.js';
import { deliveryOf } from '../delivery/thread-delivery.js';

export type Resolved = { readonly topic: TopicImage; readonly subscription: Subscription };

type Method = keyof DispatcherCalls;

export function ask<M extends Method>(
  backend: Backend,
  { topicId, id: subscriptionId }: Subscription,
  partition: number,
  method: M,
  request: DispatcherCalls[M][0],
): Promise<DispatcherCalls[M][1]> {
  return deliveryOf(backend).ask(method, { topicId, partition, subscriptionId }, request);
}

/** Null if the dispatcher does not respond. */
export async function tryAsk<M extends Method>(...call: Parameters<typeof ask<M>>) {
  try {
    return await ask<M>(...call);
  } catch (error) {
    if (error instanceof LograftError) return null;
    throw error;
  }
}

/** The responses by partition. */
export function askAll<M extends Method>(
  backend: Backend,
  { topic, subscription }: Resolved,
  method: M,
  request: DispatcherCalls[M][0],
): Promise<DispatcherCalls[M][1][]> {
  return mapInChunks(topic.partitions, ({ partition }) =>
    ask(backend, subscription, partition, method, request),
  );
}
