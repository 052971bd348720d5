/** Creates certificate authorities and certificates with ECDSA P-256 keys. Import it lazily. */
import 'reflect-metadata';
import { createPrivateKey, KeyObject, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { systemClock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';

export type KeyPairPem = { readonly cert: string; readonly key: string };

type CommonOptions = {
  /** In encoding order, which is the reverse of a principal's: `O=acme,CN=node-1`. */
  readonly subject: string | x509.JsonName;
  readonly days?: number;
  readonly notBefore?: Date;
};

export type CertificateOptions = CommonOptions & {
  /** DNS names and IP addresses. */
  readonly hosts?: readonly string[];
  readonly uris?: readonly string[];
  /** Defaults to both. */
  readonly usages?: readonly ('server' | 'client')[];
};

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;
const CA_DAYS = 3_650;
/** Apple's clients reject server certificates that are valid for longer. */
const CERTIFICATE_DAYS = 825;
/** Certificates are backdated, because the clocks of other hosts may be behind. */
const BACKDATE_MS = 3_600_000;
const USAGES = {
  server: x509.ExtendedKeyUsage.serverAuth,
  client: x509.ExtendedKeyUsage.clientAuth,
};

/** Creates a root CA, or an intermediate one if it has an issuer. */
export function createCa(
  options: CommonOptions & { readonly issuer?: KeyPairPem },
): Promise<KeyPairPem> {
  return create(options.issuer, options, CA_DAYS, [
    new x509.BasicConstraintsExtension(true, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
  ]);
}

export function issueCertificate(ca: KeyPairPem, options: CertificateOptions): Promise<KeyPairPem> {
  const { hosts = [], uris = [], usages = ['server', 'client'] } = options;
  const names = [
    ...hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const),
    ...uris.map((value) => ({ type: 'url', value }) as const),
  ];
  const purposes = usages.map((usage) => USAGES[usage]);
  return create(ca, options, CERTIFICATE_DAYS, [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    ...(purposes.length > 0 ? [new x509.ExtendedKeyUsageExtension(purposes)] : []),
    ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
  ]);
}

async function create(
  ca: KeyPairPem | undefined,
  options: CommonOptions,
  defaultDays: number,
  extensions: readonly x509.Extension[],
): Promise<KeyPairPem> {
  const { subject, days = defaultDays } = options;
  const notBefore = options.notBefore ?? new Date(systemClock.wallMs() - BACKDATE_MS);
  const { publicKey, privateKey } = await webcrypto.subtle.generateKey(ALGORITHM, true, [
    'sign',
    'verify',
  ]);
  const issuer = ca && new x509.X509Certificate(ca.cert);
  const issuerKeyId = issuer?.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: issuer?.subjectName ?? subject,
    notBefore,
    notAfter: new Date(notBefore.getTime() + days * DAY_MS),
    publicKey,
    signingKey: ca === undefined ? privateKey : await importSigningKey(ca.key),
    signingAlgorithm: ALGORITHM,
    extensions: [
      ...extensions,
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      ...(issuerKeyId ? [new x509.AuthorityKeyIdentifierExtension(issuerKeyId)] : []),
    ],
  });
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { cert: `${certificate.toString('pem').trimEnd()}\n`, key: String(key) };
}

function importSigningKey(pem: string): Promise<webcrypto.CryptoKey> {
  const key = createPrivateKey(pem);
  if (key.asymmetricKeyDetails?.namedCurve !== 'prime256v1') {
    const hint = 'issue the certificate with the tool that created this CA';
    throw new LograftError('CONFIG_INVALID', "the CA's key is not an ECDSA P-256 key", hint);
  }
  const der = key.export({ type: 'pkcs8', format: 'der' });
  return webcrypto.subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']);
}
