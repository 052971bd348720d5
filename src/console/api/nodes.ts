/**
 * Chooses the node that receives requests. It starts as the one that served the page, and changes
 * when that one is dead or paused.
 */
import type { Endpoints, NodeEndpoint } from '../../frontend/http/routes/session-types.js';
import { Store } from '../store.js';

const PROBE_MS_MAX = 1_500;

export type Target = {
  /** Without a trailing slash. */
  readonly url: string;
  /** Null until the first response. */
  readonly nodeId: number | null;
  /** Aborted when requests move to another node. */
  readonly replaced: AbortController;
};

/** Includes the path prefix of a reverse proxy. */
export const HOME_URL = new URL('.', location.href).href.slice(0, -1);

export const target = new Store<Target>(targetAt(HOME_URL, null));
/** False while no node responds. */
export const isOnline = new Store(true);

/** As of the page's load: its content security policy allows no later ones. */
let others: readonly NodeEndpoint[] = [];
let credentialsMode: RequestCredentials = 'same-origin';
let check: Promise<void> | null = null;

export function setEndpoints({ nodeId, nodes, authentication, needsLogin }: Endpoints): void {
  others = nodes.filter(({ url }) => url !== HOME_URL);
  target.set({ ...target.value, nodeId });
  // Without `omit`, a browser answers a 401 with its own login dialog.
  if (needsLogin && authentication.includes('basic')) credentialsMode = 'omit';
  else if (authentication.includes('certificate')) credentialsMode = 'include';
}

export function fetchFrom(url: string, init: RequestInit): Promise<Response> {
  return fetch(url, { ...init, credentials: credentialsMode, cache: 'no-store' });
}

/** Probes the current node, and moves to another if it does not respond. Never rejects. */
export function checkTarget(): Promise<void> {
  check ??= moveIfUnreachable().finally(() => {
    check = null;
  });
  return check;
}

async function moveIfUnreachable(): Promise<void> {
  const current = target.value;
  if ((await probe(current.url).catch(() => null)) !== null) return isOnline.set(true);
  const urls = [HOME_URL, ...others.map(({ url }) => url)].filter((url) => url !== current.url);
  const found = await Promise.any(urls.map(probe)).catch(() => null);
  isOnline.set(found !== null);
  if (found === null) return;
  target.set(found);
  current.replaced.abort();
}

async function probe(url: string): Promise<Target> {
  const response = await fetchFrom(`${url}/livez`, { signal: AbortSignal.timeout(PROBE_MS_MAX) });
  if (!response.ok) throw new Error(`status ${response.status}`);
  return targetAt(url, ((await response.json()) as { nodeId: number }).nodeId);
}

function targetAt(url: string, nodeId: number | null): Target {
  return { url, nodeId, replaced: new AbortController() };
}
