/** State that the sessions of one thread share. A thread has one backend, which is the key. */
import type { Backend } from './backend.js';

/** Returns a getter that creates the state on first use. */
export function perThread<B extends Backend, State extends object>(
  create: (backend: B) => State,
): (backend: B) => State {
  const states = new WeakMap<B, State>();
  return (backend) => {
    let state = states.get(backend);
    if (state === undefined) {
      state = create(backend);
      states.set(backend, state);
    }
    return state;
  };
}
