/** What the parts of an open connection share. */
import type { DestinationClient } from '../../service/destinations/destination-client.js';
import type { MqttSession } from '../../service/mqtt/mqtt-session.js';
import type { ShardService } from '../../service/service.js';
import type { MqttError } from './codec/reasons.js';
import type { PacketOutput } from './packet-output.js';

export type Connection = {
  readonly output: PacketOutput;
  /** Logs an error, and translates it. */
  report(error: unknown): MqttError;
  /** Closes the connection once the earlier packets have their responses. */
  close(error: MqttError): void;
  /** Reports the error and closes, unless the connection is already closing. */
  fail(error: unknown): void;
  /** Continues with the input, if it was waiting. */
  resume(): void;
};

export type Client = {
  readonly connection: Connection;
  readonly service: ShardService;
  readonly session: MqttSession;
  /** Created on first use. */
  readonly destinations: DestinationClient;
};
