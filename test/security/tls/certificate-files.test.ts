/** Reading, validating and reloading PEM files, and the principals of certificates. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { silentLogger } from '#src/observability/logger.js';
import { CertificateWatcher } from '#src/security/tls/certificate-watcher.js';
import {
  type CertificateOptions,
  createCa,
  issueCertificate,
} from '#src/security/tls/certificates.js';
import { principalOf } from '#src/security/tls/principal.js';
import { tempDir } from '../../support/temp-dir.js';

type Contents = Partial<Record<'cert' | 'key' | 'ca', string | Buffer>>;

const ca = await createCa({ subject: 'CN=ca' });
const issue = (options: Partial<CertificateOptions> = {}) =>
  issueCertificate(ca, { subject: 'CN=node', ...options });
const [first, second] = [await issue(), await issue({ days: 7 })];
const expired = await issue({ notBefore: new Date(0), days: 1 });
const exportKey = (type: 'pkcs8' | 'sec1', options = {}) =>
  createPrivateKey(first.key).export({ type, format: 'pem', ...options });
const ENCRYPTION = { cipher: 'aes-128-cbc', passphrase: 'secret' };

function filesIn(directory: string) {
  return {
    cert: join(directory, 'cert'),
    key: join(directory, 'key'),
    ca: join(directory, 'ca'),
    clientCa: null,
  };
}

function write(contents: Contents, directory = tempDir()) {
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of Object.entries({ ...first, ca: ca.cert, ...contents }))
    writeFileSync(join(directory, name), content);
  return filesIn(directory);
}

const REFUSED: [Contents, RegExp][] = [
  [{ key: second.key }, /key: the key does not match the certificate in .*cert$/],
  [expired, /cert: the certificate expired at 1970-01-02/],
  [await issue({ notBefore: new Date('2200-01-01') }), /cert: .* not valid before 2200/],
  [{ ca: expired.cert }, /ca: every CA certificate has expired/],
  [{ key: exportKey('pkcs8', ENCRYPTION) }, /key: the key is encrypted/],
  [{ key: exportKey('sec1', ENCRYPTION) }, /key: the key is encrypted$/],
  [{ cert: new X509Certificate(first.cert).raw }, /cert: the file is DER/],
  [{ key: exportKey('sec1', { format: 'der' }) }, /key: the file is DER/],
  [{ key: Buffer.from('feedfeed00000002', 'hex') }, /key: .*JKS/],
  [{ key: Buffer.from('3082041202010330', 'hex') }, /key: .*PKCS#12/],
  [{ ca: btoa(ca.cert) }, /ca: .*base64/],
  [{ cert: first.key }, /cert: expected a certificate, found PRIVATE KEY$/],
  [{ cert: first.cert + ca.cert.slice(0, 200) }, /cert: PEM block 2 is incomplete/],
  [{ ca: ca.cert + ca.cert.replace('MII', 'AAA') }, /ca: certificate 2 is corrupt/],
  [{ key: '' }, /key: the file is empty/],
];
for (const [contents, message] of REFUSED) {
  test(`refuses: ${message.source}`, () => {
    assert.throws(() => new CertificateWatcher(write(contents), systemClock), message);
  });
}

test('accepts a combined file in any order, however it was saved', () => {
  const text = `Bag Attributes\n${ca.cert}${exportKey('sec1')}${first.cert}`;
  const endings = ['\n', '\r\n', '\r', ' ', '\n    ', '\\n'].map((end) =>
    text.replaceAll('\n', end),
  );
  for (const saved of [...endings, Buffer.from(`\ufeff${text}`, 'utf16le')]) {
    const { material } = new CertificateWatcher(write({ cert: saved, key: saved }), systemClock);
    assert.equal([material.cert, material.key], [first.cert + ca.cert, first.key]);
  }
});

function watch(files: ReturnType<typeof filesIn>) {
  let nowMs = 0;
  const errors: object[] = [];
  const logger = { ...silentLogger, error: (fields: object) => errors.push(fields) };
  const watcher = new CertificateWatcher(files, { ...systemClock, monotonicMs: () => nowMs });
  const countReloads = () =>
    [1, 2, 3, 4].filter(() => {
      nowMs += 1_000;
      return watcher.poll(logger);
    }).length;
  return { watcher, errors, countReloads };
}

test('keeps the old pair and logs once while only one file has been replaced', () => {
  const files = write({});
  const { watcher, errors, countReloads } = watch(files);
  assert.is(countReloads(), 0);
  writeFileSync(files.cert, `# renewed\n${second.cert}`);
  assert.equal([countReloads(), errors.length, watcher.status.hasReloadFailed], [0, 1, true]);
  assert.is(watcher.material.cert, first.cert);
  writeFileSync(files.key, second.key);
  assert.equal([countReloads(), watcher.status.hasReloadFailed], [1, false]);
  assert.is(watcher.status.expiryMs['cert'], Date.parse(new X509Certificate(second.cert).validTo));
});

test('follows a symlink swap', () => {
  const root = tempDir();
  write(first, join(root, 'old'));
  write(second, join(root, 'new'));
  symlinkSync('old', join(root, '..data'));
  const { watcher, countReloads } = watch(filesIn(join(root, '..data')));
  symlinkSync('new', join(root, '..next'));
  renameSync(join(root, '..next'), join(root, '..data'));
  assert.equal([countReloads(), watcher.material.cert], [1, second.cert]);
});

const utf8 = (utf8String: string) => [{ CN: [{ utf8String }] }] as never;
const PRINCIPALS: [CertificateOptions['subject'], string | null, string | null][] = [
  ['C=DE,ST=Berlin,O=Acme,OU=ops,CN=alice', 'CN=alice,OU=ops,O=Acme,ST=Berlin,C=DE', 'alice'],
  ['DC=com,CN=Users,CN=bob', 'CN=bob,CN=Users,DC=com', 'bob'],
  ['CN=a,E=a@b', '1.2.840.113549.1.9.1=#1603614062,CN=a', 'a'],
  ['CN=a+OU=b', 'CN=a+OU=b', 'a'],
  [utf8('admin,O=Acme'), 'CN=admin\\,O\\=Acme', 'admin,O=Acme'],
  [utf8(' #Zoë+"\\\0 '), 'CN=\\ \\#Zoë\\+\\"\\\\\\00\\ ', ' #Zoë+"\\\0 '],
  ['O=Acme', 'O=Acme', null],
  [[], null, null],
];
for (const [subject, ...names] of PRINCIPALS) {
  test(`principal ${names[0]}`, async () => {
    const { raw } = new X509Certificate((await issue({ subject })).cert);
    assert.equal(
      [principalOf(raw, 'subject'), principalOf(raw, 'cn')],
      names.map((name) => name && `User:${name}`),
    );
  });
}

test.run();
