/** This process as the owner of leases and connections, which end with it. */
import type { OwnerProcess } from '../../delivery/dispatcher-calls.js';
import type { Backend } from '../backend.js';

/** Null while it is fenced. */
export function ownProcess(backend: Backend): OwnerProcess | null {
  const { nodeId } = backend;
  const { brokers, appliedOffset } = backend.image();
  const broker = brokers.get(nodeId);
  if (!backend.isCurrent() || broker === undefined || broker.isFenced) return null;
  return { nodeId, incarnation: broker.incarnation, metadataOffset: appliedOffset };
}
