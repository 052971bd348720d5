/** Where the clients of a listener reach each broker. Pure. */
import type { NodeId } from '../../base/units.js';
import type { BrokerImage, ClusterImage } from './image.js';
import { type Endpoint, FEATURE_LEVEL_LISTENERS } from './records.js';

/** The only listener assumed of a broker that has registered none, as below feature level 3. */
export const DEFAULT_LISTENER = 'kafka';

/** Whether the cluster can store the broker's listeners, and does not have them yet. */
export function needsListeners({ featureLevel, brokers }: ClusterImage, nodeId: NodeId): boolean {
  return featureLevel >= FEATURE_LEVEL_LISTENERS && brokers.get(nodeId)?.listeners === undefined;
}

/** Undefined if the broker has no Kafka listener of this name. */
export function endpointOf(
  broker: Pick<BrokerImage, 'kafka' | 'listeners'> | undefined,
  listener: string,
): Endpoint | undefined {
  if (broker?.listeners === undefined) {
    return listener === DEFAULT_LISTENER ? broker?.kafka : undefined;
  }
  const found = broker.listeners.find(({ name }) => name === listener);
  return found?.protocol === 'kafka' ? found.advertised : undefined;
}

/** The brokers that have the listener, each with its address as `kafka`. */
export function onListener(brokers: Iterable<BrokerImage>, listener: string): BrokerImage[] {
  return [...brokers].flatMap((broker) => {
    const kafka = endpointOf(broker, listener);
    return kafka === undefined ? [] : { ...broker, kafka };
  });
}
