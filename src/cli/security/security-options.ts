/** The options and variables that every command uses to reach a secured cluster. */
import { type Command, Option } from 'commander';

/** The broker's configuration ignores these variables, and nodes do not inherit them. */
export const CLIENT_ENV_PREFIX = 'LOGRAFT_CLIENT_';
export const PASSWORD_VARIABLE = `${CLIENT_ENV_PREFIX}SASL_PASSWORD`;
export const TOKEN_VARIABLE = `${CLIENT_ENV_PREFIX}SASL_TOKEN`;
export const SECURITY_HEADING = 'Security options:';

export type SecurityOptions = {
  readonly commandConfig?: string;
  readonly tls?: boolean;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly saslMechanism?: string;
  readonly saslUser?: string;
  readonly saslPasswordFile?: string;
  readonly saslTokenFile?: string;
};

/** Flags, description and variable. None takes a secret, because `ps` shows arguments. */
const OPTIONS: readonly (readonly [string, string, string?])[] = [
  ['--command-config <file>', "client settings in Kafka's properties format", 'CONFIG'],
  ['--tls', 'use TLS; implied by the other TLS options'],
  ['--tls-ca <file>', 'CA certificates to trust instead of the public ones', 'TLS_CA'],
  ['--tls-cert <file>', 'client certificate', 'TLS_CERT'],
  ['--tls-key <file>', 'private key of the client certificate', 'TLS_KEY'],
  [
    '--sasl-mechanism <name>',
    'SCRAM-SHA-512 (default), SCRAM-SHA-256, PLAIN or OAUTHBEARER',
    'SASL_MECHANISM',
  ],
  ['--sasl-user <name>', 'user to log in as', 'SASL_USER'],
  [
    '--sasl-password-file <file>',
    `its password; - is standard input (default: ${PASSWORD_VARIABLE}, else a prompt)`,
  ],
  ['--sasl-token-file <file>', `OAuth token; - is standard input (default: ${TOKEN_VARIABLE})`],
];

export function addSecurityOptions(command: Command): Command {
  if (hasSecurityOptions(command)) return command;
  for (const [flags, description, variable] of OPTIONS) {
    const option = new Option(flags, description).helpGroup(SECURITY_HEADING);
    command.addOption(variable === undefined ? option : option.env(CLIENT_ENV_PREFIX + variable));
  }
  return command;
}

export function hasSecurityOptions(command: Command): boolean {
  return command.options.some((option) => option.helpGroupHeading === SECURITY_HEADING);
}
