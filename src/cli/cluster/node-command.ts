/**
 * Sends an admin command to one node through the private LograftAdmin API on its Kafka port. The
 * commands are defined in `src/broker/admin/admin-commands.ts`.
 */
import { LograftError } from '../../base/errors.js';
import { lograftAdminApi } from '../../protocol/kafka/messages/lograft-admin.js';
import { Connection } from '../../client/connection.js';
import type { Address } from '../../client/address.js';
import { KafkaError } from '../../client/errors.js';
import { ERROR } from '../../protocol/kafka/errors.js';
import { commandSecurity } from '../security/command-security.js';

const CONNECT_TIMEOUT_MS = 5_000;

export type NodeCommand = { readonly op: string } & Readonly<Record<string, unknown>>;

/**
 * Returns the node's response.
 * @throws LograftError INVALID_REQUEST with the node's message; ConnectionError without a response
 */
export async function sendAdminCommand<Response>(
  address: Address,
  command: NodeCommand,
  {
    timeoutMs = CONNECT_TIMEOUT_MS,
    errorPrefix = '',
  }: { timeoutMs?: number; errorPrefix?: string } = {},
): Promise<Response> {
  const connection = await Connection.open(address, {
    clientId: 'lograft-cli',
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    requestTimeoutMs: timeoutMs,
    security: commandSecurity(),
  });
  try {
    const body = { command: JSON.stringify(command) };
    const { errorCode, json } = await connection.request(lograftAdminApi, body);
    const response = JSON.parse(json) as Response & { readonly message?: string };
    if (errorCode === 0) return response;
    if (errorCode === ERROR.CLUSTER_AUTHORIZATION_FAILED) {
      throw new KafkaError(errorCode, errorPrefix + command.op, response.message);
    }
    throw new LograftError('INVALID_REQUEST', `${errorPrefix}${response.message ?? json}`);
  } finally {
    connection.close();
  }
}
