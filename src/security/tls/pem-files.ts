/**
 * Reads and validates PEM files. Text between blocks, indentation, line endings and UTF-16 are
 * tolerated. Errors are CONFIG_INVALID, name the file and the cause, and never quote a key.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { LograftError } from '../../base/errors.js';
import { detectEncoding } from '../../base/text-encoding.js';
import type { WallMs } from '../../base/units.js';
import type { KeyPairPem } from './certificates.js';

type Block = { readonly label: string; readonly body: string };

/** The bundle of all public roots has about 200 KiB. */
const FILE_BYTES_MAX = 4 << 20;

/** Common formats other than PEM, by their first bytes in hexadecimal. */
const OTHER_FORMATS: readonly (readonly [start: RegExp, name: string, command: string])[] = [
  [
    /^(feedfeed|cececece)/,
    'a Java keystore (JKS)',
    'keytool -importkeystore -deststoretype PKCS12, then openssl pkcs12 -nodes',
  ],
  [/^30(80|82....|83......)020103/, 'a PKCS#12 keystore', 'openssl pkcs12 -nodes -in FILE'],
  [/^30(8[1-3]|..0201)/, 'DER', 'openssl x509 -inform DER or openssl pkey -inform DER'],
  [/^4c5330744c53/, 'encoded in base64', 'base64 -d'],
];

/** Returns at least one certificate, in file order. */
export function readCertificates(path: string, bytes = readBytes(path)): X509Certificate[] {
  return readBlocks(path, /^(X509 )?CERTIFICATE$/, 'certificate', bytes).map((block, index) => {
    try {
      return new X509Certificate(toPem(block));
    } catch {
      throw invalid(path, `certificate ${index + 1} is corrupt`);
    }
  });
}

export function readCaBundle(path: string): string {
  return readCertificates(path).join('');
}

/** For PEM text outside a file of its own. `source` names it in errors. */
export function parseCaBundle(text: string, source: string): string {
  return readCertificates(source, Buffer.from(text)).join('');
}

/** The returned chain starts with the key's certificate. Both paths may name the same file. */
export function readKeyPair(certPath: string, keyPath: string, nowMs: WallMs): KeyPairPem {
  const { chain, key } = readChainAndKey(certPath, keyPath, nowMs);
  return { cert: chain.join(''), key };
}

export function readChainAndKey(certPath: string, keyPath: string, nowMs: WallMs) {
  const certificates = readCertificates(certPath);
  const key = readPrivateKey(keyPath);
  const leaf = certificates.find((certificate) => certificate.checkPrivateKey(key));
  if (leaf === undefined)
    throw invalid(keyPath, `the key does not match the certificate in ${certPath}`);
  const [from, to] = [new Date(leaf.validFrom), new Date(leaf.validTo)];
  if (to.getTime() < nowMs)
    throw invalid(certPath, `the certificate expired at ${to.toISOString()}`, 'renew it');
  if (from.getTime() > nowMs) {
    const cause = `the certificate is not valid before ${from.toISOString()}`;
    throw invalid(certPath, cause, "check this host's clock");
  }
  return {
    chain: [leaf, ...certificates.filter((certificate) => certificate !== leaf)],
    key: String(key.export({ type: 'pkcs8', format: 'pem' })),
  };
}

function readPrivateKey(path: string): KeyObject {
  const [block, ...others] = readBlocks(path, /^(RSA |EC |ENCRYPTED )?PRIVATE KEY$/, 'private key');
  if (block === undefined || others.length > 0) throw invalid(path, 'the file has several keys');
  if (block.label.startsWith('ENCRYPTED') || block.body.includes('Proc-Type:')) {
    throw invalid(path, 'the key is encrypted', 'decrypt it with openssl pkey -in FILE');
  }
  try {
    return createPrivateKey(toPem(block));
  } catch {
    throw invalid(path, 'the private key is corrupt');
  }
}

function readBlocks(path: string, wanted: RegExp, what: string, bytes = readBytes(path)): Block[] {
  const encoding = detectEncoding(bytes)?.encoding;
  const text = new TextDecoder(encoding?.startsWith('utf-16') ? encoding : 'utf-8').decode(bytes);
  const blocks = text
    .split('-----BEGIN ')
    .slice(1)
    .map((part, index) => {
      const [head = '', label] = /^([A-Z\d ]{1,40})-----/.exec(part) ?? [];
      const end = part.indexOf(`-----END ${label}-----`, head.length);
      if (label === undefined || end < 0)
        throw invalid(path, `PEM block ${index + 1} is incomplete`);
      return { label, body: part.slice(head.length, end) };
    });
  const found = blocks.filter(({ label }) => wanted.test(label));
  if (found.length > 0) return found;
  if (blocks.length > 0) throw invalid(path, `expected a ${what}, found ${blocks[0]?.label}`);
  if (text.trim() === '') throw invalid(path, 'the file is empty');
  const format = OTHER_FORMATS.find(([start]) => start.test(bytes.toString('hex', 0, 8)));
  if (format === undefined) throw invalid(path, `expected a ${what} in PEM format`);
  throw invalid(path, `the file is ${format[1]}, not PEM`, `convert it with ${format[2]}`);
}

function readBytes(path: string): Buffer {
  try {
    const stats = statSync(path);
    if (stats.isFile() && stats.size <= FILE_BYTES_MAX) return readFileSync(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw invalid(path, code === 'ENOENT' ? 'no such file' : `cannot read the file (${code})`);
  }
  throw invalid(path, `expected a regular file of at most ${FILE_BYTES_MAX >> 20} MiB`);
}

/** PEM that passed through JSON or an environment variable often has escaped line endings. */
function toPem({ label, body }: Block): string {
  const lines = body.replace(/\s|\\[rn]/g, '').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

function invalid(path: string, cause: string, hint?: string): LograftError {
  return new LograftError('CONFIG_INVALID', `${path}: ${cause}`, hint);
}
