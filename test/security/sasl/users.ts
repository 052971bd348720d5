/** Creates users and logs in over the Kafka protocol. */
import { alterCredentialsApi } from '#src/protocol/kafka/messages/alter-credentials.js';
import { saslAuthenticateApi } from '#src/protocol/kafka/messages/sasl-authenticate.js';
import { saslHandshakeApi } from '#src/protocol/kafka/messages/sasl-handshake.js';
import { newSalt, SCRAM, SCRAM_MECHANISMS, saltPassword } from '#src/security/sasl/scram.js';
import * as assert from 'uvu/assert';
import { ConnectionLost, type KafkaConnection } from '../../support/kafka-connection.js';

/** Sets the credentials of both mechanisms. A null password deletes them. */
export async function setPassword(admin: KafkaConnection, name: string, password: string | null) {
  for (const mechanism of SCRAM_MECHANISMS) {
    const salt = newSalt();
    const saltedPassword = await saltPassword(mechanism, password ?? '', salt, 4096);
    const changes = [
      { name, mechanism: SCRAM[mechanism].code, iterations: 4096, salt, saltedPassword },
    ];
    const [deletions, upsertions] = password === null ? [changes, []] : [[], changes];
    const { results } = await admin.request(alterCredentialsApi, 0, { deletions, upsertions });
    assert.equal(results, [{ user: name, errorCode: 0, errorMessage: null }]);
  }
}

/** Pipelines the handshake and the only message of PLAIN or OAUTHBEARER. */
export async function logIn(connection: KafkaConnection, mechanism: string, message: string) {
  const [, response] = await Promise.all([
    connection.request(saslHandshakeApi, 1, { mechanism }),
    connection.request(saslAuthenticateApi, 2, { authBytes: Buffer.from(message) }),
  ]);
  return response;
}

export async function codeOf(response: Promise<{ errorCode: number }>): Promise<number | 'closed'> {
  try {
    return (await response).errorCode;
  } catch (error) {
    if (error instanceof ConnectionLost && !error.message.includes('no answer')) return 'closed';
    throw error;
  }
}
