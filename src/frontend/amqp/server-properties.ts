/** How the server describes itself to clients. */
import type { FieldTable } from '../../protocol/amqp/field-table.js';
import { tableFromJson } from '../../protocol/amqp/field-values.js';

/** Clients choose features by the server's version, so it is the RabbitMQ that lograft follows. */
export const RABBITMQ_VERSION = '4.2.0';

const CAPABILITIES = [
  'publisher_confirms',
  'exchange_exchange_bindings',
  'basic.nack',
  'consumer_cancel_notify',
  'connection.blocked',
  'consumer_priorities',
  'authentication_failure_close',
  'per_consumer_qos',
  'direct_reply_to',
];

export function serverProperties(clusterId: string | null): FieldTable {
  return tableFromJson({
    capabilities: Object.fromEntries(CAPABILITIES.map((name) => [name, true])),
    cluster_name: clusterId ?? '',
    copyright: 'See the LICENSE file of lograft',
    information: `Compatible with RabbitMQ ${RABBITMQ_VERSION}`,
    platform: 'Node.js',
    product: 'lograft',
    version: RABBITMQ_VERSION,
  });
}
