/**
 * Loads a node's TLS files and reloads them when they change. It polls the paths, because a watch
 * misses Kubernetes' symlink swaps. Invalid files never replace valid ones. Main thread.
 */
import type { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs, WallMs } from '../../base/units.js';
import type { Logger } from '../../observability/logger.js';
import { createContexts, type TlsMaterial } from './contexts.js';
import { readCertificates, readChainAndKey } from './pem-files.js';

/** The path of each part of the material. */
type TlsFiles = TlsMaterial;

export type CertificateStatus = {
  /** The next expiry in each file in use, by its key in cluster.yml. */
  readonly expiryMs: Readonly<Record<string, WallMs>>;
  readonly hasReloadFailed: boolean;
};

const POLL_MS = 1_000;

export class CertificateWatcher {
  readonly #files: TlsFiles;
  readonly #clock: Clock;
  #loaded: ReturnType<typeof load>;
  #loadedVersion: string;
  #polledVersion: string;
  #polledMs: MonotonicMs;
  #failure: string | null = null;

  /** @throws LograftError CONFIG_INVALID */
  constructor(files: TlsFiles, clock: Clock) {
    this.#files = files;
    this.#clock = clock;
    this.#loadedVersion = versionOf(files);
    this.#polledVersion = this.#loadedVersion;
    this.#polledMs = clock.monotonicMs();
    this.#loaded = load(files, clock.wallMs());
  }

  get material(): TlsMaterial {
    return this.#loaded.material;
  }

  get status(): CertificateStatus {
    return { expiryMs: this.#loaded.expiryMs, hasReloadFailed: this.#failure !== null };
  }

  /** Call periodically. Returns true if `material` has been replaced. */
  poll(logger: Logger): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#polledMs < POLL_MS) return false;
    this.#polledMs = nowMs;
    const version = versionOf(this.#files);
    // A partly written chain or bundle can be valid, so wait until the files stop changing.
    const isStable = version === this.#polledVersion;
    this.#polledVersion = version;
    if (!isStable || (version === this.#loadedVersion && this.#failure === null)) return false;
    try {
      this.#loaded = load(this.#files, this.#clock.wallMs());
    } catch (error) {
      const reason = (error as Error).message;
      if (reason !== this.#failure)
        logger.error({ reason }, 'cannot reload the TLS files: the previous ones stay in use');
      this.#failure = reason;
      return false;
    }
    this.#loadedVersion = version;
    this.#failure = null;
    logger.info({ expires: new Date(this.#loaded.expiryMs.cert) }, 'reloaded the TLS files');
    return true;
  }
}

function load(files: TlsFiles, nowMs: WallMs) {
  const { chain, key } = readChainAndKey(files.cert, files.key, nowMs);
  const ca = files.ca === null ? null : loadBundle(files.ca, nowMs);
  const clientCa = files.clientCa === null ? null : loadBundle(files.clientCa, nowMs);
  const material = {
    cert: chain.join(''),
    key,
    ca: ca?.pem ?? null,
    clientCa: clientCa?.pem ?? null,
  };
  try {
    createContexts(material);
  } catch (error) {
    const { reason, message } = error as Error & { reason?: string };
    throw new LograftError(
      'CONFIG_INVALID',
      `${files.cert}: unusable for TLS: ${reason ?? message}`,
    );
  }
  const expiryMs = {
    cert: Math.min(...chain.map(expiryOf)),
    ...(ca && { ca: ca.expiryMs }),
    ...(clientCa && { clientCa: clientCa.expiryMs }),
  };
  return { material, expiryMs };
}

/** Bundles often keep expired CAs, so those are an error only if no other is left. */
function loadBundle(path: string, nowMs: WallMs): { pem: string; expiryMs: WallMs } {
  const valid = readCertificates(path).filter((certificate) => expiryOf(certificate) >= nowMs);
  if (valid.length === 0)
    throw new LograftError('CONFIG_INVALID', `${path}: every CA certificate has expired`);
  return { pem: valid.join(''), expiryMs: Math.min(...valid.map(expiryOf)) };
}

function expiryOf(certificate: X509Certificate): WallMs {
  return Date.parse(certificate.validTo);
}

function versionOf({ cert, key, ca, clientCa }: TlsFiles): string {
  return [cert, key, ca, clientCa].map((path) => path && fileVersionOf(path)).join();
}

function fileVersionOf(path: string): string {
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(path);
    return `${ino}/${size}/${mtimeMs}/${ctimeMs}`;
  } catch {
    return 'unreadable';
  }
}
