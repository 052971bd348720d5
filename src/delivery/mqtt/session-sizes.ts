/** The approximate sizes of a session's parts as JSON, by which they are bounded. Pure. */
import type { Inbound, InFlight, SessionCall, StoredSubscription, Will } from './session-calls.js';

export function headBytes(head: { clientId: string; principal: string }): number {
  return 320 + head.clientId.length + head.principal.length;
}

export function willBytes(will: Will | null | undefined): number {
  return will ? 160 + will.body.length : 0;
}

export function pendingWillBytes(will: Will & { readonly clientId?: string | undefined }): number {
  return willBytes(will) + (will.clientId?.length ?? 0);
}

export function subscriptionBytes({ pattern }: Pick<StoredSubscription, 'pattern'>): number {
  return 110 + pattern.length;
}

export function inFlightBytes({ retainedName = '' }: InFlight): number {
  return 70 + retainedName.length;
}

export function inboundBytes({ id }: Inbound): number {
  return 30 + id.length;
}

export function sumBytes<T>(items: Iterable<T>, bytesOf: (item: T) => number): number {
  let bytes = 0;
  for (const item of items) bytes += bytesOf(item);
  return bytes;
}

/** The most that a call adds to the state. */
export function addedBytes(call: SessionCall): number {
  switch (call.kind) {
    case 'connect':
      return headBytes(call) + willBytes(call.will);
    case 'subscribe':
      return sumBytes(call.subscriptions, subscriptionBytes);
    case 'progress':
      return sumBytes(call.inFlight, inFlightBytes) + sumBytes(call.received, inboundBytes);
    default:
      return 0;
  }
}

export function callBytes(call: SessionCall): number {
  if (call.kind === 'verify') {
    return sumBytes(call.awaited ?? [], ({ clientId }) => clientId.length);
  }
  const patterns = call.kind === 'unsubscribe' ? call.patterns : [];
  const packetIds = call.kind === 'progress' ? call.settled.length + call.released.length : 0;
  const removalBytes = 6 * packetIds + sumBytes(patterns, (pattern) => pattern.length);
  return call.clientId.length + addedBytes(call) + removalBytes;
}
