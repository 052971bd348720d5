/** The login state of this tab. */
import type { Endpoints, Identity } from '../../frontend/http/routes/session-types.js';
import { Store } from '../store.js';
import { decodeBytes, toBase64 } from '../ui/bytes.js';
import { ApiError, api, credentials, requestJson } from './client.js';
import { setEndpoints } from './nodes.js';

const RETRY_MS = 2_000;

export type Session =
  | { readonly kind: 'loading'; readonly error: Error | null }
  | { readonly kind: 'login'; readonly schemes: Endpoints['authentication'] }
  | { readonly kind: 'ready'; readonly identity: Identity };

export const session = new Store<Session>({ kind: 'loading', error: null });

let schemes: Endpoints['authentication'] = [];

credentials.subscribe(() => {
  if (credentials.value === null) session.set({ kind: 'login', schemes });
});

/** Retries until a node responds. */
export async function startSession(): Promise<void> {
  try {
    const endpoints = await api.get<Endpoints>('/endpoints');
    schemes = endpoints.authentication;
    setEndpoints(endpoints);
    const identity = await currentIdentity(endpoints);
    session.set(identity === null ? { kind: 'login', schemes } : { kind: 'ready', identity });
  } catch (error) {
    session.set({ kind: 'loading', error: error as Error });
    setTimeout(() => void startSession(), RETRY_MS);
  }
}

/** Rejects with an ApiError if the header is not accepted. */
export async function logIn(authorization: string): Promise<void> {
  const identity = await requestJson<Identity>('GET', '/whoami', { authorization });
  credentials.set(authorization);
  session.set({ kind: 'ready', identity });
}

/** Reloads the page, so that nothing that the user saw stays in memory. */
export function logOut(): void {
  credentials.set(null);
  location.reload();
}

export function basicHeader(user: string, password: string): string {
  return `Basic ${toBase64(decodeBytes(`${user}:${password}`))}`;
}

async function currentIdentity(endpoints: Endpoints): Promise<Identity | null> {
  if (endpoints.needsLogin && credentials.value === null) return null;
  try {
    return await api.get<Identity>('/whoami');
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) return null;
    throw error;
  }
}
