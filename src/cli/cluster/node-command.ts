/**
 * Orders to one node as a whole (LograftAdmin, a private request on its Kafka port). What there is:
 * `src/broker/admin/admin-commands.ts`.
 */
import { LograftError } from '../../base/errors.js';
import { lograftAdminApi } from '../../protocol/kafka/messages/lograft-admin.js';
import { Connection } from '../../client/connection.js';
import type { Address } from '../../client/address.js';

const CONNECT_TIMEOUT_MS = 5_000;

export type NodeCommand = { readonly op: string } & Readonly<Record<string, unknown>>;

/**
 * Returns the node's answer. `who` stands in front of its words when it refuses.
 * @throws LograftError INVALID_REQUEST in the node's words; ConnectionError when it does not answer
 */
export async function commandNode<Answer>(
  address: Address,
  command: NodeCommand,
  { timeoutMs = CONNECT_TIMEOUT_MS, who = '' }: { timeoutMs?: number; who?: string } = {},
): Promise<Answer> {
  const connection = await Connection.open(address, {
    clientId: 'lograft-cli',
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    requestTimeoutMs: timeoutMs,
  });
  try {
    const body = { command: JSON.stringify(command) };
    const { errorCode, json } = await connection.request(lograftAdminApi, body);
    const answer = JSON.parse(json) as Answer & { readonly message?: string };
    if (errorCode === 0) return answer;
    throw new LograftError('INVALID_REQUEST', `${who}${answer.message ?? json}`);
  } finally {
    connection.close();
  }
}
