/**
 * Reads a client config file, with the keys of Kafka's Java client or of librdkafka. Errors give
 * the line and never quote a value, because any of them could be a misplaced secret.
 */
import { dirname } from 'node:path';
import { LograftError } from '../../base/errors.js';
import { SASL_MECHANISMS, type SaslMechanism } from '../../config/listeners.js';
import { readSecretFile } from '../../config/secret-file.js';
import { resolveUserPath } from '../../config/user-path.js';
import { parseProperties, type Property, unescapeJava } from './properties.js';

const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;

export type ClientConfig = {
  readonly bootstrap?: string;
  readonly protocol?: (typeof PROTOCOLS)[number];
  readonly caFile?: string | undefined;
  readonly caText?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
  readonly mechanism?: SaslMechanism | undefined;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
};

/** Returns the settings of one property, or what is wrong with it. */
type Reader = (property: Property & { readonly path: string }) => ClientConfig | string;

const readBootstrap: Reader = ({ value }) => ({ bootstrap: value });
const readCa: Reader = ({ path }) => ({ caFile: path });
const readStoreType: Reader = ({ value }) =>
  /^pem$/i.test(value) ? {} : 'must be PEM; convert the store with keytool or openssl pkcs12';
const readMechanism: Reader = ({ value }) => {
  const mechanism = mechanismNamed(value);
  return mechanism === undefined ? `must be one of ${SASL_MECHANISMS.join(', ')}` : { mechanism };
};

const READERS: Readonly<Record<string, Reader>> = {
  'bootstrap.servers': readBootstrap,
  'metadata.broker.list': readBootstrap,
  'security.protocol': ({ value }) => {
    const protocol = PROTOCOLS.find((name) => name === value.toUpperCase());
    return protocol === undefined ? `must be one of ${PROTOCOLS.join(', ')}` : { protocol };
  },
  'ssl.truststore.type': readStoreType,
  'ssl.truststore.location': readCa,
  'ssl.truststore.certificates': ({ value }) => ({ caText: value }),
  'ssl.ca.location': readCa,
  'ssl.keystore.type': readStoreType,
  'ssl.keystore.location': ({ path }) => ({ certFile: path }),
  'ssl.certificate.location': ({ path }) => ({ certFile: path }),
  'ssl.key.location': ({ path }) => ({ keyFile: path }),
  'ssl.endpoint.identification.algorithm': ({ value }) =>
    /^https$/i.test(value) ? {} : 'must be https: the host name is always checked',
  'sasl.mechanism': readMechanism,
  'sasl.mechanisms': readMechanism,
  'sasl.username': ({ rawValue }) => ({ username: rawValue }),
  'sasl.password': ({ rawValue }) => ({ password: rawValue }),
  'sasl.jaas.config': readJaas,
};

const JAAS_ENTRY = /^[\w.]+\.(?:Plain|Scram)LoginModule\s+\w+(.*)$/s;
const JAAS_OPTION = /\s+(\w+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|([\w.$-]+))/gy;

/** @throws LograftError CONFIG_INVALID */
export function readClientConfig(file: string, warn: (message: string) => void): ClientConfig {
  const exposures: string[] = [];
  const text = readSecretFile(file, 'client config', (message) => exposures.push(message));
  let config: ClientConfig = {};
  const ignored: string[] = [];
  for (const property of parseProperties(text)) {
    const { key, value, line } = property;
    const place = `${file}, line ${line}`;
    if (!/^([a-z\d]+(\.[a-z\d]+)+|acks|retries|debug)$/.test(key)) {
      throw invalid(`${place}: expected a property, such as security.protocol=SASL_SSL`);
    }
    if (key !== 'sasl.password' && /^(".*"|'.*')$/.test(value)) {
      throw invalid(`${place}: remove the quotes around the value of ${key}`);
    }
    const result = READERS[key]?.({ ...property, path: resolveUserPath(dirname(file), value) });
    if (typeof result === 'string') throw invalid(`${place}: ${key} ${result}`);
    if (value === '') throw invalid(`${place}: the property has no value`);
    if (result !== undefined) config = { ...config, ...result };
    else if (/^(ssl|sasl|security)\./.test(key)) throw invalid(`${place}: ${key} is not supported`);
    else ignored.push(key);
  }
  checkProtocol(file, config);
  if (ignored.length > 0) warn(`${file}: ignoring ${ignored.join(', ')}`);
  if (config.password !== undefined) for (const it of exposures) warn(it);
  return config;
}

export function mechanismNamed(text: string): SaslMechanism | undefined {
  return SASL_MECHANISMS.find((name) => name === text.toUpperCase());
}

function readJaas({ value }: Property): ClientConfig | string {
  const [, text] = JAAS_ENTRY.exec(value) ?? [];
  if (text === undefined) return 'must name ScramLoginModule or PlainLoginModule';
  const { username, password, ...others } = Object.fromEntries(
    [...text.matchAll(JAAS_OPTION)].map(([, name = '', double, single, bare = '']) => [
      name,
      unescapeJava(double ?? single ?? bare),
    ]),
  );
  const isComplete = /^\s*;?$/.test(text.replaceAll(JAAS_OPTION, ''));
  if (isComplete && username && Object.keys(others).length === 0) return { username, password };
  return 'must end with: required username="NAME" password="PASSWORD";';
}

/** Kafka's clients would silently connect without the protection that these settings ask for. */
function checkProtocol(file: string, config: ClientConfig): void {
  const { protocol = 'PLAINTEXT' } = config;
  if (
    (config.caFile ?? config.caText ?? config.certFile ?? config.keyFile) &&
    !protocol.endsWith('SSL')
  ) {
    throw invalid(`${file}: ssl.* properties need security.protocol=SSL or SASL_SSL`);
  }
  if ((config.mechanism ?? config.username ?? config.password) && !protocol.startsWith('SASL')) {
    throw invalid(`${file}: sasl.* properties need security.protocol=SASL_SSL or SASL_PLAINTEXT`);
  }
}

function invalid(message: string): LograftError {
  return new LograftError('CONFIG_INVALID', message, 'docs/cli.md lists the supported properties');
}
