/** Throwaway certificates and a user for a cluster with TLS and SCRAM. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export type Secrets = Awaited<ReturnType<typeof writeSecrets>>;

export async function writeSecrets(directory: string) {
  const { createCa, issueCertificate } = await import('#src/security/tls/certificates.js');
  const ca = await createCa({ subject: 'CN=bench CA' });
  const node = await issueCertificate(ca, { subject: 'CN=node', hosts: ['127.0.0.1'] });
  const password = randomBytes(16).toString('hex');
  mkdirSync(directory, { recursive: true });
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  };
  return {
    caFile: write('ca.crt', ca.cert),
    /** The key and certificate of every node. */
    nodeFile: write('node.pem', `${node.key}\n${node.cert}`),
    passwordFile: write('password', password),
    nodeTls: { ca: ca.cert, ...node },
    client: {
      tls: { ca: ca.cert },
      sasl: { mechanism: 'SCRAM-SHA-512', username: 'bench', password },
    },
  } as const;
}
