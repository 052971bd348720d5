/** `lograft cert issue`: issues or renews a node's certificate with the CA of `lograft init`. */
import { createPrivateKey, type KeyObject, randomUUID, X509Certificate } from 'node:crypto';
import { chmodSync, chownSync, existsSync, renameSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { LograftError } from '../../base/errors.js';
import { type BrokerConfig, loadClusterConfig } from '../../config/config.js';
import { brokerConfig } from '../../config/node-config.js';
import { readSecretFile } from '../../config/secret-file.js';
import { tlsFilesOf } from '../../config/security-config.js';
import { resolveUserPath } from '../../config/user-path.js';
import { readCertificates } from '../../security/tls/pem-files.js';
import { loadOptionsOf } from '../cluster/launch.js';
import { FILES, parseHost, parseHosts } from '../init/layout.js';
import { createFiles, type NewFile } from '../init/new-files.js';
import { issueNodeCertificate } from '../init/node-certificate.js';
import { wholeNumber } from '../options.js';
import { EXIT, type Output } from '../output.js';

export type CertOptions = {
  readonly config?: string;
  readonly caKey?: string;
  readonly hosts?: string;
  readonly days: number;
};

export async function issue(output: Output, node: string, options: CertOptions): Promise<number> {
  const cluster = loadClusterConfig({ ...loadOptionsOf(options), isInsecure: true });
  const config = brokerConfig(cluster, wholeNumber('node', 0)(node));
  const files = filesOf(config);
  const caKeyFile = resolveUserPath(
    process.cwd(),
    options.caKey ?? join(dirname(cluster.configFile), FILES.caKey),
  );
  const ca = readCa(output, files.ca, caKeyFile);
  const otherHosts = options.hosts === undefined ? hostsIn(files.cert) : parseHosts(options.hosts);
  const { cert, key, hosts } = await issueNodeCertificate(ca, config.node, {
    otherHosts,
    days: options.days,
  });
  replaceFiles([
    { path: files.key, text: key, isSecret: true },
    { path: files.cert, text: cert, isSecret: false },
  ]);
  // A certificate is of no use after its CA has expired.
  const ends = [cert, ca.cert].map((pem) => Date.parse(new X509Certificate(pem).validTo));
  const expires = new Date(Math.min(...ends)).toISOString();
  output.result(
    { node: config.nodeId, certFile: files.cert, keyFile: files.key, hosts, expires },
    `node ${config.nodeId}: certificate for ${hosts.join(', ')}, valid until ${expires}`,
  );
  output.note(`copy ${files.cert} and ${files.key} to the node, which needs no restart`);
  return EXIT.done;
}

function filesOf({ cluster, nodeId }: BrokerConfig) {
  const { tls } = cluster.security;
  const { cert, key, ca } = tls === null ? { ca: null } : tlsFilesOf(tls, nodeId);
  if (ca === null) {
    throw invalid(
      `${cluster.configFile} has no tls.ca`,
      'name the file of `lograft init` with --config',
    );
  }
  const isShared = cluster.nodes.length > 1 && (cert === tls?.cert || key === tls?.key);
  if (isShared || cert === key) {
    const message = `${cluster.configFile}: each node needs its own tls.cert and tls.key files`;
    throw invalid(message, `use paths such as ${FILES.cert} and ${FILES.key}`);
  }
  return { cert, key, ca };
}

/** The bundle holds several authorities while one is being replaced. */
function readCa(output: Output, bundleFile: string, keyFile: string) {
  const hint = "name the CA's key with --ca-key";
  const key = readSecretFile(keyFile, '--ca-key', (text) => output.warn(text));
  let privateKey: KeyObject;
  try {
    privateKey = createPrivateKey(key);
  } catch {
    throw invalid(`${keyFile} is not an unencrypted private key in PEM format`, hint);
  }
  const cert = readCertificates(bundleFile).find((each) => each.checkPrivateKey(privateKey));
  if (cert === undefined) throw invalid(`${keyFile} is not the key of a CA in ${bundleFile}`, hint);
  if (Date.parse(cert.validTo) < Date.now()) {
    throw invalid(`the CA in ${bundleFile} has expired`, 'create a new one with `lograft init`');
  }
  return { cert: cert.toString(), key };
}

/** A renewal keeps the names that clients may be using. */
function hostsIn(certFile: string): string[] {
  if (!existsSync(certFile)) return [];
  const names = readCertificates(certFile)[0]?.subjectAltName ?? '';
  return Array.from(names.matchAll(/(DNS|IP Address):([^,]+)/g), ([, kind, host = '']) =>
    kind === 'DNS' ? host : parseHost(certFile, host),
  );
}

/** Keeps each file's mode, and as root its owner, so that the node can still read it. */
function replaceFiles(files: readonly NewFile[]): void {
  const suffix = `.${randomUUID()}.tmp`;
  createFiles(files.map((file) => ({ ...file, path: file.path + suffix })));
  for (const { path } of files) {
    const old = statSync(path, { throwIfNoEntry: false });
    if (old !== undefined && process.getuid?.() === 0) chownSync(path + suffix, old.uid, old.gid);
    if (old !== undefined) chmodSync(path + suffix, old.mode);
  }
  for (const { path } of files) renameSync(path + suffix, path);
}

function invalid(message: string, hint: string): LograftError {
  return new LograftError('CONFIG_INVALID', message, hint);
}
