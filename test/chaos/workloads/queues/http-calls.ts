/** Plain HTTP requests, without retries. */
import type { TestCluster } from '../../../support/cluster.js';

const RESPONSE_MS_MAX = 8_000;
/** No quorum, and no disk space. */
export const TRANSIENT_STATUSES: ReadonlySet<number> = new Set([503, 507]);

export type HttpMessage = {
  readonly value: string;
  readonly attempt: number;
  readonly receipt: string;
};

export function httpUrls(cluster: TestCluster): string[] {
  return cluster.nodeIds
    .map((node) => cluster.address('http', node))
    .map(({ host, port }) => `http://${host}:${port}`);
}

/** Returns null if the outcome is unknown. Throws on a status that no fault explains. */
export async function post<T>(url: string, body: unknown): Promise<T | null> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(RESPONSE_MS_MAX),
  })
    .then(async (each) => ({ status: each.status, text: await each.text() }))
    .catch(() => null);
  if (response === null || TRANSIENT_STATUSES.has(response.status)) return null;
  if (response.status === 200 || response.status === 409) return JSON.parse(response.text) as T;
  throw new Error(`POST ${url}: ${response.status} ${response.text}`);
}
