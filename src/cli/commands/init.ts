/** `lograft init`: writes the configuration, certificates and admin user of a secured cluster. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { formatAddress, isLoopback } from '../../config/addresses.js';
import { clusterConfigOf } from '../../config/config.js';
import { DEFAULT_BASE_PORT, DEFAULT_DATA_DIR } from '../../config/defaults.js';
import type { NodeConfig } from '../../config/node.js';
import { withNodeId } from '../../config/security-config.js';
import { resolveUserPath } from '../../config/user-path.js';
import { createCredential, SCRAM_MECHANISMS } from '../../security/sasl/scram.js';
import { formatVerifier } from '../../security/sasl/scram-verifier.js';
import { createCa } from '../../security/tls/certificates.js';
import { ADMIN, FILES, parseHosts, planNodes } from '../init/layout.js';
import { createFiles, type NewFile } from '../init/new-files.js';
import { issueNodeCertificate } from '../init/node-certificate.js';
import { clientProperties, clusterYaml, javaProperties } from '../init/templates.js';
import { usage } from '../options.js';
import { EXIT, type Output } from '../output.js';

const PASSWORD_BYTES = 20;

export type InitOptions = {
  readonly hosts: string;
  readonly dir?: string;
  readonly basePort?: number;
  readonly data?: string;
  readonly config?: string;
};

export async function init(output: Output, options: InitOptions): Promise<number> {
  if (options.config !== undefined)
    throw usage('init takes no --config', 'name a directory with --dir');
  const dir = resolveUserPath(process.cwd(), options.dir ?? '.');
  const configFile = join(dir, FILES.config);
  const planned = planNodes(parseHosts(options.hosts), options.basePort ?? DEFAULT_BASE_PORT);
  const text = clusterYaml(planned, options.data ?? DEFAULT_DATA_DIR);
  const { nodes } = clusterConfigOf(configFile, text, { cwd: dir, env: {} });
  const described = nodes.map(describeNode);
  const bootstrap = described.map(({ kafka }) => kafka).join(',');
  const files = [
    { path: FILES.config, text, isSecret: false },
    ...(await credentialFiles(nodes, bootstrap)),
  ];
  createFiles(files.map((file) => ({ ...file, path: join(dir, file.path) })));
  const document = {
    dir,
    configFile,
    caFile: join(dir, FILES.ca),
    clientConfigFile: join(dir, FILES.client),
    javaConfigFile: join(dir, FILES.java),
    user: ADMIN,
    passwordFile: join(dir, FILES.password),
    bootstrap,
    nodes: described,
  };
  output.result(document, nextSteps(dir, nodes));
  return EXIT.done;
}

function describeNode({ id, advertisedHost: host, kafkaPort, httpPort }: NodeConfig) {
  const files = [FILES.config, FILES.credentials, FILES.ca, FILES.cert, FILES.key];
  return {
    id,
    host,
    kafka: formatAddress(host, kafkaPort),
    http: `https://${formatAddress(host, httpPort)}`,
    files: files.map((file) => withNodeId(file, id)),
  };
}

async function credentialFiles(
  nodes: readonly NodeConfig[],
  bootstrap: string,
): Promise<NewFile[]> {
  // A unique name lets one trust store hold the CAs of several clusters.
  const ca = await createCa({ subject: `CN=lograft CA ${randomBytes(4).toString('hex')}` });
  // Hexadecimal needs no quoting in shells, URLs or properties files.
  const password = randomBytes(PASSWORD_BYTES).toString('hex');
  let verifiers = '';
  for (const mechanism of SCRAM_MECHANISMS) {
    verifiers += `${formatVerifier(mechanism, await createCredential(mechanism, password))}\n`;
  }
  const files: NewFile[] = [
    { path: FILES.ca, text: ca.cert, isSecret: false },
    { path: FILES.caKey, text: ca.key, isSecret: true },
    { path: FILES.password, text: `${password}\n`, isSecret: true },
    { path: FILES.credentials, text: verifiers, isSecret: true },
    { path: FILES.client, text: clientProperties(bootstrap, password), isSecret: true },
    { path: FILES.java, text: javaProperties(bootstrap, password, ca.cert), isSecret: true },
  ];
  for (const node of nodes) {
    const { cert, key } = await issueNodeCertificate(ca, node);
    files.push(
      { path: withNodeId(FILES.cert, node.id), text: cert, isSecret: false },
      { path: withNodeId(FILES.key, node.id), text: key, isSecret: true },
    );
  }
  return files;
}

function nextSteps(dir: string, nodes: readonly NodeConfig[]): string {
  const isLocal = nodes.every((node) => isLoopback(node.host));
  const described = nodes.map(describeNode);
  const deployment = [
    'Copy these files to a directory on each host, keeping their paths, and start the node there:',
    ...described.flatMap(({ id, host, files }) => [
      `  ${host}: ${files.join(' ')}`,
      `    lograft broker --id ${id}`,
    ]),
    '',
  ];
  return [
    `Wrote a cluster with TLS, SASL and ACLs to ${dir}`,
    '',
    ...(isLocal ? [] : deployment),
    'Keep these private. No node needs them:',
    `  ${FILES.caKey}: signs node certificates (lograft cert issue ID)`,
    `  ${FILES.password}, ${FILES.client}, ${FILES.java}: the password of the super user ${ADMIN}`,
    '',
    `Next, in ${dir}:`,
    ...(isLocal ? ['  lograft up --detach'] : []),
    '  lograft status',
    `  kcat -F ${FILES.client} -L`,
    `  curl --cacert ${FILES.ca} -u ${ADMIN} '${described[0]?.http}/topics'`,
  ].join('\n');
}
