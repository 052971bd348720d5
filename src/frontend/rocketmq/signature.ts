/** A client signs each request: the values of its fields, sorted by name, and then its body. */
import { failure, type LoginResult } from '../../security/sasl/login.js';
import type { Service } from '../../service/service.js';
import type { Command } from './codec/command.js';

/** Clients up to 4.9.3 add this field after signing. */
const LATE_FIELD = '_UNIQUE_KEY_QUERY';
const LATE_FIELD_VERSION_MAX = 399;

export function verifyRequest(service: Service, { fields, body, version }: Command): LoginResult {
  const user = fields.get('AccessKey');
  const signature = fields.get('Signature');
  if (user === undefined || signature === undefined) {
    return failure('this listener needs an access key and a secret key');
  }
  const isSigned = (name: string): boolean =>
    name !== 'Signature' && (name !== LATE_FIELD || version > LATE_FIELD_VERSION_MAX);
  const values = [...fields.keys()]
    .filter(isSigned)
    .sort()
    .map((name) => fields.get(name));
  const content = [Buffer.from(values.join('')), body];
  return service.authenticator.verifySignature(service.session, { user, signature, content });
}
