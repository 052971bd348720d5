/** Tells a thread's listeners when its image has changed. It waits only while there are any. */
import type { Backend } from '../backend.js';
import { tasksOf } from '../tasks.js';

const WAIT_MS_MAX = 1_000;

const threads = new WeakMap<Backend, Set<() => void>>();

/** Returns the function that cancels it. */
export function watchMetadata(backend: Backend, listener: () => void): () => void {
  const listeners = threads.get(backend) ?? start(backend);
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/** Waits until the condition holds, or for as long as `waitMs` allows, which is asked each time. */
export async function awaitMetadata(
  backend: Backend,
  condition: () => boolean,
  waitMs: () => number,
): Promise<void> {
  const startMs = backend.clock.monotonicMs();
  while (!condition()) {
    const leftMs = startMs + waitMs() - backend.clock.monotonicMs();
    if (leftMs <= 0) return;
    await new Promise<void>((resolve) => backend.afterMetadataChange(Math.ceil(leftMs), resolve));
  }
}

function start(backend: Backend): Set<() => void> {
  const listeners = new Set<() => void>();
  let seen = backend.image();
  const check = (): void => {
    if (listeners.size === 0) return void threads.delete(backend);
    backend.afterMetadataChange(WAIT_MS_MAX, check);
    if (seen === backend.image()) return;
    seen = backend.image();
    for (const listener of listeners) tasksOf(backend).run(listener);
  };
  threads.set(backend, listeners);
  backend.afterMetadataChange(WAIT_MS_MAX, check);
  return listeners;
}
