/** The schemas of the listener and security sections of cluster.yml. */
import Type, { type Static } from 'typebox';
import { CLIENT_AUTH_MODES, LISTENER_PROTOCOLS, SASL_MECHANISMS } from './listeners.js';
import { choice, flag, host, mapping, port, text } from './schema-fields.js';
import { PEER_SECURITY_MODES } from './security-config.js';

const LISTENERS_MAX = 8;
const INITIAL_USERS_MAX = 100;

/** Refuses pasted keys and verifiers, which would appear in messages as a path. */
const file = (description: string) =>
  Type.String({
    maxLength: 4096,
    pattern: '^(?!-----|SCRAM-SHA-\\d+[$=]).+$',
    expected: 'the path of a file',
    description,
  });

export const ListenerAddressSchema = mapping({
  host: host("Listen address. Default: the node's `host`."),
  port: port('Required, unless the listener is named after its protocol.'),
  advertisedHost: host("Default: the listener's `host` if specific, else the node's."),
  advertisedPort: port('Default: `port`.'),
});

const ListenerSchema = mapping({
  name: Type.String({
    pattern: '^[A-Za-z][A-Za-z0-9_-]{0,31}$',
    expected: 'a letter and up to 31 letters, digits, "_" or "-"',
    description: 'The same on every node. Required.',
  }),
  protocol: Type.Optional(
    choice(
      LISTENER_PROTOCOLS,
      `One of ${LISTENER_PROTOCOLS.join(', ')}. Required, unless it is also the name.`,
    ),
  ),
  ...ListenerAddressSchema.properties,
  tls: flag('Encrypt with the certificate under `tls`. Default: false.'),
  clientAuth: Type.Optional(
    choice(CLIENT_AUTH_MODES, 'Client certificates: `none` (default), `requested` or `required`.'),
  ),
  sasl: Type.Optional(
    Type.Array(choice(SASL_MECHANISMS), {
      description: `Any of ${SASL_MECHANISMS.join(', ')}. HTTP has the last two: Basic and Bearer.`,
    }),
  ),
});

export type ListenerEntry = Static<typeof ListenerSchema>;

const TLS_KEYS = {
  cert: file("The node's certificate chain. Required."),
  key: file('Its private key. Required.'),
  ca: Type.Optional(file('The authorities that sign node certificates.')),
  clientCa: Type.Optional(file('The authorities that sign client certificates.')),
  principal: Type.Optional(
    choice(['subject', 'cn'], "A client certificate's user name: `subject` (default) or `cn`."),
  ),
};

const PEER_KEYS = {
  security: Type.Optional(choice(PEER_SECURITY_MODES, '`none` (default), `secret` or `tls`.')),
  accept: Type.Optional(
    Type.Array(choice(PEER_SECURITY_MODES), {
      description: 'Other methods to accept during a migration.',
    }),
  ),
  secretFile: Type.Optional(file('The shared secret of the method `secret`.')),
};

const OAUTH_KEYS = {
  jwksUrl: text(2048, 'The signing keys: `https:`, `file:`, or `http:` on loopback. Required.'),
  issuer: text(2048, 'The expected `iss` claim. Required.'),
  audience: text(2048, 'The expected `aud` claim. Required.'),
  subjectClaim: Type.Optional(text(255, 'The claim with the user name. Default: `sub`.')),
};

const AUTHORIZATION_KEYS = {
  enabled: flag('Enforce ACLs. Default: true if this section exists.'),
  superUsers: Type.Optional(
    Type.Array(
      Type.String({
        pattern: '^User:(?!\\*$|.*[;,] *User:)\\S.*$',
        expected: 'one principal, such as "User:admin"',
      }),
      { description: 'Principals that may do everything.' },
    ),
  ),
  allowIfNoAcl: flag('Allow access to resources that have no ACL. Default: false.'),
};

const USER_KEYS = {
  name: text(255, 'User name, without `User:`. Required.'),
  passwordFile: Type.Optional(
    file('A file with the password, which also signs RocketMQ requests.'),
  ),
  credentials: Type.Optional(file('Instead: a file with one SCRAM verifier (RFC 5803) per line.')),
};

export const SECURITY_SECTIONS = {
  listeners: Type.Optional(
    Type.Array(ListenerSchema, {
      minItems: 1,
      maxItems: LISTENERS_MAX,
      expected: `a list of 1 to ${LISTENERS_MAX} listeners, each starting with "- name:"`,
      description: 'All client listeners. Default: `kafka` and `http`, without security.',
    }),
  ),
  tls: Type.Optional(mapping(TLS_KEYS, 'PEM files for listeners and peers.')),
  peers: Type.Optional(mapping(PEER_KEYS, 'How nodes authenticate each other.')),
  oauth: Type.Optional(mapping(OAUTH_KEYS, 'How OAUTHBEARER tokens are verified.')),
  authorization: Type.Optional(mapping(AUTHORIZATION_KEYS, 'ACL enforcement.')),
  initialUsers: Type.Optional(
    Type.Array(mapping(USER_KEYS), {
      maxItems: INITIAL_USERS_MAX,
      expected: `a list of up to ${INITIAL_USERS_MAX} users, each starting with "- name:"`,
      description: 'Users to create. Each is stored once, so a deleted user does not return.',
    }),
  ),
};
