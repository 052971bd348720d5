/** The text of the configuration files that `lograft init` writes. Pure. */
import { stringify } from 'yaml';
import { ADMIN, FILES, type PlannedNode } from './layout.js';

export function clusterYaml(nodes: readonly PlannedNode[], dataDir: string): string {
  return `# Written by \`lograft init\`. Use the same file on every host. It holds no secrets.
# Paths are relative to this file. Reference: docs/configuration.md and docs/security.md.

# Each node creates its own subdirectory.
dataDir: ${scalar(dataDir)}

# A node listens on \`host\` ("::" for IPv6). Clients and other nodes connect to \`advertisedHost\`,
# which must be in the node's certificate: after a change, run \`lograft cert issue ID\`.
nodes:
${nodes.map(nodeYaml).join('\n')}

listeners:
  - name: kafka  # on each node's kafkaPort
    protocol: kafka
    tls: true
    sasl: [SCRAM-SHA-256, SCRAM-SHA-512, PLAIN]
  - name: http  # on each node's httpPort
    protocol: http
    tls: true
    sasl: [PLAIN]  # HTTP Basic

# {id} is the node id. Nodes reload these files when they change.
tls:
  cert: ${FILES.cert}
  key: ${FILES.key}
  ca: ${FILES.ca}

# Nodes authenticate each other by their certificates.
peers:
  security: tls

# Other users may do only what an ACL allows: see \`lograft user\` and \`lograft acl\`.
authorization:
  enabled: true
  superUsers: ['User:${ADMIN}']

# Stored at the first start. To change the password later, run \`lograft user alter ${ADMIN}\`.
initialUsers:
  - name: ${ADMIN}
    credentials: ${FILES.credentials}
`;
}

function nodeYaml(node: PlannedNode): string {
  const keys = ['host', 'advertisedHost', 'kafkaPort', 'peerPort', 'httpPort'] as const;
  const lines = keys.map((key) => `${key}: ${scalar(node[key])}`);
  return [`  - id: ${node.id}`, ...lines].join('\n    ');
}

function scalar(value: string | number): string {
  return stringify(value, { lineWidth: 0 }).trimEnd();
}

/** librdkafka refuses Java's property names, so each has its own file. */
export function clientProperties(bootstrap: string, password: string): string {
  return `# For lograft (--command-config) and, from this directory, kcat (-F). Holds a password.
${commonProperties(bootstrap)}
sasl.username=${ADMIN}
sasl.password=${password}
ssl.ca.location=${FILES.ca}
ssl.endpoint.identification.algorithm=https
`;
}

/** Embeds the CA, because Java resolves paths against the working directory. */
export function javaProperties(bootstrap: string, password: string, ca: string): string {
  return `# For Kafka's Java clients and tools (--command-config). Holds a password.
${commonProperties(bootstrap)}
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\
  username="${ADMIN}" password="${password}";
ssl.truststore.type=PEM
ssl.truststore.certificates=${ca.trim().replaceAll('\n', '\\n\\\n  ')}
`;
}

function commonProperties(bootstrap: string): string {
  return `bootstrap.servers=${bootstrap}\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512`;
}
