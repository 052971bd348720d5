/** What `service.connections` lists for an AMQP connection. */
import type { NodeId, WallMs } from '../../base/units.js';
import type { Address } from '../../config/listeners.js';

export type ConnectionInfo = {
  readonly name: string;
  readonly nodeId: NodeId;
  readonly user: string;
  readonly vhost: string;
  readonly peer: Address;
  readonly address: Address;
  readonly hasTls: boolean;
  readonly mechanism: string;
  readonly channels: number;
  readonly channelMax: number;
  readonly frameMax: number;
  readonly heartbeatSeconds: number;
  readonly isBlocked: boolean;
  readonly openedAtMs: WallMs;
  readonly receivedBytes: number;
  readonly sentBytes: number;
  readonly clientPropertiesJson: string;
};
