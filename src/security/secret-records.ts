/**
 * Recognizes the metadata records that hold secrets, so that tools do not print them. It goes by
 * their first bytes, which also works for a copied or partly corrupt segment.
 */

/** A msgpack map that starts with `version` and `kind`; see `control/image/records.ts`. */
const SECRET_RECORD = /^.{1,3}\xa7version.\xa4kind.(scram-user|cluster-secret)/s;
const PREFIX_BYTES = 32;

export function isSecretRecord(value: Buffer): boolean {
  return SECRET_RECORD.test(value.toString('latin1', 0, PREFIX_BYTES));
}
