/** A throwaway CA with node and client certificates, as PEM files. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type CertificateOptions,
  createCa,
  issueCertificate,
} from '#src/security/tls/certificates.js';

export type TestPki = Awaited<ReturnType<typeof writeCertificates>>;

const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

export async function writeCertificates(directory: string, nodeIds: readonly number[] = [1, 2, 3]) {
  mkdirSync(directory, { recursive: true });
  const ca = await createCa({ subject: 'CN=test CA' });
  const caFile = join(directory, 'ca.crt');
  writeFileSync(caFile, ca.cert);
  /** Writes NAME.crt and NAME.key. The subject defaults to CN=NAME. */
  const issue = async (name: string, options: Partial<CertificateOptions> = {}) => {
    const pair = await issueCertificate(ca, { subject: `CN=${name}`, ...options });
    const certFile = join(directory, `${name}.crt`);
    const keyFile = join(directory, `${name}.key`);
    writeFileSync(certFile, pair.cert);
    writeFileSync(keyFile, pair.key, { mode: 0o600 });
    return { ...pair, certFile, keyFile };
  };
  for (const id of nodeIds) await issue(`node-${id}`, { hosts: LOOPBACK });
  const node = join(directory, 'node-{id}');
  return { ca, caFile, issue, tls: { cert: `${node}.crt`, key: `${node}.key`, ca: caFile } };
}
