/**
 * Completes the security sections of cluster.yml. A key that would have no effect is refused,
 * because its author believes that it protects something. Opens no files: a host has only its own.
 */
import { isLoopback } from './addresses.js';
import { invalidAt, type ParsedClusterFile, type Path } from './config-source.js';
import { NO_SECURITY, type PeerSecurity, type SecurityConfig } from './security-config.js';
import { resolveUserPath } from './user-path.js';

/** Relative paths are resolved against `directory`. Throws CONFIG_INVALID. */
export function resolveSecurity(parsed: ParsedClusterFile, directory: string): SecurityConfig {
  checkDependencies(parsed);
  checkJwksUrl(parsed);
  checkAuthorization(parsed);
  checkInitialUsers(parsed);
  const { tls, peers = {}, oauth, authorization, initialUsers = [] } = parsed.value;
  const path = (file: string) => resolveUserPath(directory, file);
  const optionalPath = (file?: string) => (file === undefined ? null : path(file));
  const { security = 'none', accept = [] } = peers;
  const tlsFiles = tls && {
    cert: path(tls.cert),
    key: path(tls.key),
    ca: optionalPath(tls.ca),
    clientCa: optionalPath(tls.clientCa),
    principal: tls.principal ?? 'subject',
  };
  return {
    tls: tlsFiles ?? null,
    peers: {
      security,
      accept: [...new Set(accept)].filter((method) => method !== security),
      secretFile: optionalPath(peers.secretFile),
    },
    oauth: oauth === undefined ? null : { subjectClaim: 'sub', ...oauth },
    authorization: {
      ...NO_SECURITY.authorization,
      enabled: authorization !== undefined,
      ...authorization,
    },
    initialUsers: initialUsers.map(({ name, passwordFile, credentials }) => ({
      name,
      passwordFile: optionalPath(passwordFile),
      credentials: optionalPath(credentials),
    })),
  };
}

/** Each key must be present exactly if something uses it. */
function checkDependencies(parsed: ParsedClusterFile): void {
  const { listeners = [], tls, peers, oauth } = parsed.value;
  const byListener = (key: string, uses: (entry: (typeof listeners)[number]) => unknown) => {
    const index = listeners.findIndex(uses);
    return index < 0 ? null : ['listeners', index, key];
  };
  const byPeers = (method: PeerSecurity) => {
    if (peers?.security === method) return ['peers', 'security'];
    return peers?.accept?.includes(method) ? ['peers', 'accept'] : null;
  };
  const check = (key: string, value: unknown, user: Path | null, add: string, use?: string) => {
    if (user !== null && value === undefined) {
      throw invalidAt(parsed, user, `${user.join('.')} needs the key ${key}`, `add ${add}`);
    }
    if (user === null && value !== undefined && use !== undefined) {
      throw invalidAt(parsed, key.split('.'), `nothing uses ${key}`, `${use}, or remove it`);
    }
  };
  check(
    'tls',
    tls,
    byListener('tls', (entry) => entry.tls) ?? byPeers('tls'),
    '"tls: { cert: FILE, key: FILE }" at the top level; `lograft init` creates certificates',
    'set "tls: true" on a listener or "security: tls" under peers',
  );
  check('tls.ca', tls?.ca, byPeers('tls'), "the file of the CA that signs the nodes' certificates");
  check(
    'tls.clientCa',
    tls?.clientCa,
    byListener('clientAuth', ({ clientAuth = 'none' }) => clientAuth !== 'none'),
    "the file of the CA that signs the clients' certificates",
    'set "clientAuth: required" on a listener',
  );
  if (tls?.clientCa === undefined) {
    check('tls.principal', tls?.principal, null, '', 'set "clientAuth: required" on a listener');
  }
  check(
    'peers.secretFile',
    peers?.secretFile,
    byPeers('secret'),
    'a file that is the same on all nodes, such as the output of `openssl rand -hex 32`',
    'set "security: secret" under peers',
  );
  check(
    'oauth',
    oauth,
    byListener('sasl', ({ sasl }) => sasl?.includes('OAUTHBEARER')),
    '"oauth: { jwksUrl: URL, issuer: NAME, audience: NAME }" at the top level',
    "add OAUTHBEARER to a listener's sasl",
  );
}

/** An attacker who can replace the keys in transit can sign tokens for any user. */
function checkJwksUrl(parsed: ParsedClusterFile): void {
  const text = parsed.value.oauth?.jwksUrl;
  if (text === undefined) return;
  const invalid = (problem: string, remedy: string) =>
    invalidAt(parsed, ['oauth', 'jwksUrl'], `oauth.jwksUrl ${problem}`, remedy);
  const remedy = 'use https://HOST/PATH or file:///PATH; http:// is for loopback only';
  if (!URL.canParse(text)) throw invalid('is not a URL', remedy);
  const { protocol, hostname, username, password } = new URL(text);
  if (username + password !== '') throw invalid('contains credentials', 'remove them');
  if (protocol === 'https:' || (protocol === 'file:' && hostname === '')) return;
  if (protocol === 'http:' && isLoopback(hostname.replace(/^\[(.*)\]$/, '$1'))) return;
  throw invalid('is not a secure source of keys', remedy);
}

function checkAuthorization(parsed: ParsedClusterFile): void {
  if (parsed.value.authorization === undefined) return;
  const { enabled = true, superUsers = [], allowIfNoAcl } = parsed.value.authorization;
  if (!enabled || superUsers.length > 0 || allowIfNoAcl) return;
  const problem = 'authorization has no superUsers, so no client could create the first ACL';
  throw invalidAt(parsed, ['authorization'], problem, `add "superUsers: ['User:admin']"`);
}

function checkInitialUsers(parsed: ParsedClusterFile): void {
  const users = parsed.value.initialUsers ?? [];
  for (const [index, { name, passwordFile, credentials }] of users.entries()) {
    const invalid = (problem: string, remedy: string) =>
      invalidAt(parsed, ['initialUsers', index], `user ${JSON.stringify(name)} ${problem}`, remedy);
    if (name.startsWith('User:')) throw invalid('is a principal', 'remove the prefix "User:"');
    if (users.findIndex((user) => user.name === name) < index) {
      throw invalid('is listed twice', 'remove one entry');
    }
    if ((passwordFile === undefined) === (credentials === undefined)) {
      throw invalid('needs either passwordFile or credentials', 'give exactly one of them');
    }
  }
}
