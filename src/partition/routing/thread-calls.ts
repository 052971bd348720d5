/** Cancellable calls between the threads of a node, for requests that may be long polls. */
import {
  type CancelCall,
  INDEFINITE,
  NOTHING_TO_CANCEL,
  type RpcCallback,
  type RpcResult,
} from '../../replication/transport/rpc-session.js';
import type { ThreadLink } from './thread-link.js';

type Envelope = { readonly id: number; readonly payload: unknown };

let nextId = 0;

/** `done` runs exactly once, unless the call is cancelled first. */
export function callThread(
  link: ThreadLink,
  method: string,
  payload: unknown,
  transfer: readonly ArrayBuffer[],
  done: RpcCallback,
): CancelCall {
  const id = nextId++;
  let isOpen = true;
  link.call(method, { id, payload } satisfies Envelope, transfer, (error, result) => {
    if (!isOpen) return;
    isOpen = false;
    done(error === null ? (result as RpcResult) : INDEFINITE);
  });
  return () => {
    if (isOpen) link.notify(`${method}-cancel`, id);
    isOpen = false;
  };
}

export function serveThread(
  link: ThreadLink,
  method: string,
  start: (payload: unknown, done: RpcCallback) => CancelCall,
): void {
  const open = new Map<number, CancelCall>();
  link.onCall(method, (envelope, respond) => {
    const { id, payload } = envelope as Envelope;
    const complete: RpcCallback = (result) => {
      if (open.delete(id)) respond(result);
    };
    open.set(id, () => {
      // The link counts a call as open until it has a response.
      complete(INDEFINITE);
      cancel();
    });
    let cancel = NOTHING_TO_CANCEL;
    try {
      cancel = start(payload, complete);
    } catch (error) {
      open.delete(id);
      throw error;
    }
  });
  link.onNotice(`${method}-cancel`, (id) => open.get(id as number)?.());
}
