/** Resolves `--url`, or else the selected cluster, to the URLs of HTTP listeners. */
import { stateOf } from '../../broker/node/processes.js';
import { isDenial, KafkaError } from '../../client/errors.js';
import { formatAddress } from '../../config/addresses.js';
import { usage } from '../options.js';
import { commandSecurity } from '../security/command-security.js';
import { availableNodes, findCluster, type LocateOptions, runningNodes } from './locate.js';

export type HttpOptions = LocateOptions & { readonly url?: string };

export async function httpUrlsOf(options: HttpOptions): Promise<string[]> {
  if (options.url !== undefined) {
    const urls = options.url.split(',').map(originOf);
    if (new Set(urls.map((url) => new URL(url).protocol)).size === 1) return urls;
    throw usage('--url: http and https cannot be mixed');
  }
  const hint = 'start it with `lograft up`, or give its HTTP addresses with --url';
  const cluster = await findCluster(options).catch((error: unknown) => {
    if (!(error instanceof KafkaError) || !isDenial(error.code)) throw error;
    throw Object.assign(error, {
      hint: 'pass --url: finding the HTTP listeners needs DESCRIBE on the cluster',
    });
  });
  const nodes =
    cluster.dataDir === null ? await availableNodes(cluster) : runningNodes(cluster, hint);
  if (nodes.some(({ http }) => http.port === 0))
    throw usage('no HTTP listener is known: pass --url');
  const scheme = commandSecurity().tls === undefined ? 'http' : 'https';
  // A paused node costs a timeout.
  const active = nodes.filter(({ process: id }) => id === null || stateOf(id) === 'running');
  return (active.length > 0 ? active : nodes).map(
    ({ http: { host, port } }) => `${scheme}://${formatAddress(host, port)}`,
  );
}

function originOf(text: string): string {
  if (text.includes('@')) throw usage('--url: must not hold credentials', 'pass --sasl-user');
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol === 'http:' && commandSecurity().tls !== undefined) {
    throw usage(`--url ${text}: the TLS settings need an https URL`);
  }
  if (url !== null && /^https?:$/.test(url.protocol) && url.pathname === '/') return url.origin;
  throw usage(`--url ${text}: expected http://HOST:PORT,… or https://HOST:PORT,…`);
}
