/** Combines options, variables and a client config file, in that order of precedence. */
import { statSync } from 'node:fs';
import type { ClientSasl, ClientSecurity, ClientTls } from '../../client/security.js';
import { SASL_MECHANISMS } from '../../config/listeners.js';
import { STDIN_PATH } from '../../config/secret-file.js';
import { resolveUserPath } from '../../config/user-path.js';
import { usage } from '../options.js';
import { type ClientConfig, mechanismNamed } from './client-config.js';
import { promptSecret, readSecret } from './secret-input.js';
import { PASSWORD_VARIABLE, type SecurityOptions, TOKEN_VARIABLE } from './security-options.js';

/** Empty options and variables count as absent. */
export type CredentialSources = {
  readonly options: SecurityOptions;
  readonly env: NodeJS.ProcessEnv;
  readonly config: ClientConfig;
  readonly warn: (message: string) => void;
};

/** May prompt for the password. Throws LograftError USAGE or CONFIG_INVALID. */
export async function resolveSecurity(sources: CredentialSources): Promise<ClientSecurity> {
  return { tls: await resolveTls(sources), sasl: await resolveSasl(sources) };
}

async function resolveTls(sources: CredentialSources): Promise<ClientTls | undefined> {
  const { options, config } = sources;
  const caFile = options.tlsCa || config.caFile;
  const certFile = options.tlsCert || config.certFile;
  // One file may hold both the certificate and its key.
  const keyFile = options.tlsKey || options.tlsCert || config.keyFile || certFile;
  if (!(options.tls || caFile || keyFile || config.protocol?.endsWith('SSL'))) return undefined;
  if (keyFile && !certFile) throw usage('a client key needs its certificate: pass --tls-cert');
  const { parseCaBundle, readCaBundle, readKeyPair } = await import(
    '../../security/tls/pem-files.js'
  );
  return {
    ...(config.caText ? { ca: parseCaBundle(config.caText, 'ssl.truststore.certificates') } : {}),
    ...(caFile ? { ca: readCaBundle(absolute(caFile)) } : {}),
    ...(certFile && keyFile ? readKeyPair(absolute(certFile), absolute(keyFile), Date.now()) : {}),
  };
}

async function resolveSasl(sources: CredentialSources): Promise<ClientSasl | undefined> {
  const { options, env, config } = sources;
  const mechanism = selectMechanism(sources);
  if (mechanism === 'OAUTHBEARER') return { mechanism, token: tokenReader(sources) };
  if (options.saslTokenFile) throw usage(`--sasl-token-file: ${mechanism} takes a password`);
  const username = options.saslUser || config.username;
  if (username) return { mechanism, username, password: await passwordOf(username, sources) };
  const hasPassword = options.saslPasswordFile || env[PASSWORD_VARIABLE];
  if (hasPassword || options.saslMechanism || config.protocol?.startsWith('SASL')) {
    throw usage(`${mechanism} needs a user name`, 'pass --sasl-user');
  }
  return undefined;
}

function selectMechanism({ options, env, config }: CredentialSources): ClientSasl['mechanism'] {
  const { saslMechanism: name, saslTokenFile, saslUser } = options;
  if (name) {
    const mechanism = mechanismNamed(name);
    if (mechanism !== undefined) return mechanism;
    throw usage(`--sasl-mechanism ${name}: expected one of ${SASL_MECHANISMS.join(', ')}`);
  }
  if (saslTokenFile || (env[TOKEN_VARIABLE] && !saslUser)) return 'OAUTHBEARER';
  return config.mechanism ?? 'SCRAM-SHA-512';
}

async function passwordOf(username: string, sources: CredentialSources): Promise<string> {
  const { options, env, config, warn } = sources;
  const file = options.saslPasswordFile;
  if (file) return readSecret(file, '--sasl-password-file', warn);
  const stored = (config.username ?? username) === username ? config.password : undefined;
  const hint = `pass --sasl-password-file, or set ${PASSWORD_VARIABLE}`;
  return env[PASSWORD_VARIABLE] || stored || promptSecret(`password of ${username}`, hint);
}

function tokenReader({ options, env, warn }: CredentialSources): () => string {
  if (options.saslUser || options.saslPasswordFile) {
    throw usage('OAUTHBEARER takes a token, not a user or password');
  }
  const file = options.saslTokenFile;
  const read = (onExposed?: typeof warn): string => {
    const text = file ? readSecret(file, '--sasl-token-file', onExposed) : env[TOKEN_VARIABLE];
    const token = text?.trim() ?? '';
    // The syntax of RFC 6750, section 2.1.
    if (/^[\w.~+/-]+=*$/.test(token)) return token;
    throw usage(
      `the OAuth token is ${token === '' ? 'missing' : 'malformed'}`,
      `pass the bare token with --sasl-token-file or in ${TOKEN_VARIABLE}`,
    );
  };
  let latest = read(warn);
  // A pipe can be read only once.
  if (!file || file === STDIN_PATH || !statSync(absolute(file)).isFile()) return () => latest;
  return () => {
    try {
      latest = read();
    } catch {
      // The file is being replaced. The broker decides whether the previous token is still valid.
    }
    return latest;
  };
}

function absolute(file: string): string {
  return resolveUserPath(process.cwd(), file);
}
