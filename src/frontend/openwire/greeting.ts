/** What the broker tells a new client about the wire format, itself and the other nodes. */
import { formatAddress } from '../../config/addresses.js';
import type { Address } from '../../config/listeners.js';
import { liveBrokers } from '../../control/image/image.js';
import type { ShardService } from '../../service/service.js';
import { MalformedError } from './codec/malformed-error.js';
import { decodeMap, encodeMap, type Primitive } from './codec/primitives.js';
import { type Draft, MAGIC, type Structure, VERSION } from './codec/structures.js';

const INACTIVITY_MS_MAX = 30_000;
const LOOPBACK = /^(localhost$|127\.|::1$|::ffff:127\.)/;

/** An option applies only if both sides enable it, so those that are left out stay off. */
export const WIRE_FORMAT: Draft = {
  kind: 'WireFormatInfo',
  version: VERSION,
  properties: encodeMap(
    new Map<string, Primitive>([
      ['TcpNoDelayEnabled', { type: 'boolean', value: true }],
      ['MaxInactivityDuration', { type: 'long', value: BigInt(INACTIVITY_MS_MAX) }],
      // The spelling is ActiveMQ's.
      ['MaxInactivityDurationInitalDelay', { type: 'long', value: 10_000n }],
      ['ProviderName', { type: 'string', value: 'lograft' }],
    ]),
  ),
};

/** Takes a client's first command. Throws MalformedError. */
export function negotiate(first: Structure): { version: number; inactivityMs: number } {
  if (first.kind !== 'WireFormatInfo' || !first.magic.equals(MAGIC)) {
    throw new MalformedError('this port serves OpenWire, which starts with a WireFormatInfo');
  }
  const wanted = first.properties && decodeMap(first.properties).get('MaxInactivityDuration');
  const wantedMs = wanted?.type === 'long' ? Number(wanted.value) : 0;
  return { version: first.version, inactivityMs: Math.min(wantedMs, INACTIVITY_MS_MAX) };
}

export function brokerInfo({ nodeId, session }: ShardService): Draft {
  const { tls, advertised } = session.listener;
  return {
    kind: 'BrokerInfo',
    brokerId: { kind: 'BrokerId', value: `lograft-${nodeId}` },
    brokerUrl: urlOf(tls ? 'ssl' : 'tcp', advertised),
    brokerName: `lograft-${nodeId}`,
  };
}

/**
 * The nodes that a failover client tries before those of its URL. Null with TLS, because these
 * URLs would lack the TLS options of the client's own. Loopback addresses go to local clients only.
 */
export function clusterUpdate(service: ShardService): Draft | null {
  const { listener, peer } = service.session;
  if (listener.tls) return null;
  const others = liveBrokers(service.image())
    .filter(({ nodeId }) => nodeId !== service.nodeId)
    .flatMap(({ listeners }) => listeners?.filter(({ name }) => name === listener.name) ?? []);
  const urls = [listener, ...others]
    .filter(({ advertised }) => LOOPBACK.test(peer.host) || !LOOPBACK.test(advertised.host))
    .map(({ advertised }) => urlOf('tcp', advertised));
  return urls.length > 1 ? { kind: 'ConnectionControl', connectedBrokers: urls.join() } : null;
}

function urlOf(scheme: string, { host, port }: Address): string {
  return `${scheme}://${formatAddress(host, port)}`;
}
