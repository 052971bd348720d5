/** Loads the TLS code and files of a node that has a certificate. Main thread. */
import { systemClock } from '../../base/clock.js';
import type { BrokerConfig } from '../../config/config.js';
import { tlsFilesOf } from '../../config/security-config.js';
import type { CertificateWatcher } from '../../security/tls/certificate-watcher.js';
import type { ThreadTls } from '../../security/tls/thread-tls.js';

export type NodeTls = { readonly certificates: CertificateWatcher; readonly thread: ThreadTls };

/** @throws LograftError CONFIG_INVALID */
export async function loadNodeTls({ cluster, nodeId }: BrokerConfig): Promise<NodeTls | null> {
  const { tls } = cluster.security;
  if (tls === null) return null;
  const { CertificateWatcher } = await import('../../security/tls/certificate-watcher.js');
  const { ThreadTls } = await import('../../security/tls/thread-tls.js');
  // OpenSSL checks validity against the real time, also in a test cluster.
  const certificates = new CertificateWatcher(tlsFilesOf(tls, nodeId), systemClock);
  return { certificates, thread: new ThreadTls(certificates.material) };
}
