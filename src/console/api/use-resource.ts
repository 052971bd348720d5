/** Loads data for a component, and polls it while the tab is visible. */
import { useCallback, useEffect, useState } from 'preact/hooks';
import { Store, useStore } from '../store.js';
import { ApiError, api } from './client.js';
import { target } from './nodes.js';

const RETRY_MS = 2_000;
/** A slow response stretches the interval, so that polling uses a small share of a busy node. */
const IDLE_PER_BUSY = 3;
const BACKOFF_MS_MAX = 5_000;

export type Resource<T> = {
  /** The last successful result for this key. It stays during a transient error. */
  readonly data: T | undefined;
  readonly error: Error | null;
  reload(): void;
};

type State<T> = { key: string | null; data: T | undefined; error: Error | null };

const generation = new Store(0);

/** Loads everything on the page again. Call after a change. */
export function reloadAll(): void {
  generation.set(generation.value + 1);
}

/** GETs `url`, or nothing if it is null. Without `everyMs`, only transient errors are retried. */
export function useResource<T>(url: string | null, everyMs?: number): Resource<T> {
  return useLoader(url, (signal) => api.get<T>(url as string, signal), everyMs);
}

/** Like {@link useResource} for any loader. `key` must change whenever the loader's input does. */
export function useLoader<T>(
  key: string | null,
  load: (signal: AbortSignal) => Promise<T>,
  everyMs?: number,
): Resource<T> {
  const [state, setState] = useState<State<T>>({ key, data: undefined, error: null });
  const [reloads, setReloads] = useState(0);
  const changes = useStore(generation);
  useEffect(() => {
    if (key === null) return;
    const stop = new AbortController();
    const { signal } = stop;
    const poll = async (): Promise<void> => {
      while (!signal.aborted) {
        const startMs = performance.now();
        const node = target.value;
        let waitMs = everyMs;
        try {
          const data = await load(signal);
          if (!signal.aborted) setState({ key, data, error: null });
        } catch (thrown) {
          if (signal.aborted) return;
          const error = thrown as Error;
          const keepsData = isTransient(error);
          setState((old) => ({
            key,
            data: keepsData && old.key === key ? old.data : undefined,
            error,
          }));
          if (keepsData) waitMs = Math.min(everyMs ?? RETRY_MS, RETRY_MS);
          else if (isForbidden(error)) return;
        }
        if (waitMs === undefined) return;
        // Time spent on a node that has failed says nothing about the next one.
        const busyMs = node === target.value ? performance.now() - startMs : 0;
        const backoffMs = Math.min(IDLE_PER_BUSY * busyMs, BACKOFF_MS_MAX);
        await pause(Math.max(waitMs, backoffMs), signal);
      }
    };
    void poll();
    return () => stop.abort();
  }, [key, everyMs, reloads, changes]);
  const reload = useCallback(() => setReloads((count) => count + 1), []);
  return state.key === key ? { ...state, reload } : { data: undefined, error: null, reload };
}

/** Resolves after `ms` and once the tab is visible, or when aborted. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
  while (document.hidden && !signal.aborted) {
    await new Promise((resolve) => {
      document.addEventListener('visibilitychange', resolve, { once: true });
    });
  }
}

export function isForbidden(error: Error): boolean {
  return error instanceof ApiError && error.status === 403;
}

function isTransient(error: Error): boolean {
  return error instanceof ApiError && [0, 429, 503].includes(error.status);
}
