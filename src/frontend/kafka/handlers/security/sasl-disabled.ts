/** The SASL APIs on a listener without SASL. Otherwise `sasl-connection.ts` intercepts them. */
import type { saslAuthenticateApi } from '../../../../protocol/kafka/messages/sasl-authenticate.js';
import type { saslHandshakeApi } from '../../../../protocol/kafka/messages/sasl-handshake.js';
import type { Handler } from '../../handler.js';
import { kafkaCode } from '../error-code.js';

const errorCode = kafkaCode('ILLEGAL_SASL_STATE');

export const saslHandshake: Handler<typeof saslHandshakeApi> = (
  _context,
  _request,
  _info,
  respond,
) => respond({ errorCode, mechanisms: [] });

export const saslAuthenticate: Handler<typeof saslAuthenticateApi> = (
  _context,
  _request,
  _info,
  respond,
) =>
  respond({
    errorCode,
    errorMessage: 'This listener does not use SASL.',
    authBytes: Buffer.alloc(0),
  });
