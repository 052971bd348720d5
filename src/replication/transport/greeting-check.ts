/** Refuses greetings that are malformed or not meant for this node, and reports the refusals. */
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import {
  encodeRefusal,
  type Greeting,
  type PeerHello,
  type RefusalReason,
  refusalOf,
} from './peer-frame.js';

/** The limit on remembered refusals. */
const REFUSED_MAX = 1_024;

export type GreetingCheckOptions = {
  readonly sockets: Sockets;
  /** A function, because the cluster id may be assigned later. */
  readonly self: () => PeerHello;
  /** `from` is the identity that the refused node claims. */
  readonly onRefused?: (from: PeerHello, reason: RefusalReason) => void;
};

export class GreetingCheck {
  readonly #options: GreetingCheckOptions;
  /** A refused node redials several times a second, so each reason is reported only once. */
  readonly #refused = new Map<string, RefusalReason>();

  constructor(options: GreetingCheckOptions) {
    this.#options = options;
  }

  /** Takes the result of `acceptHello`. Closes the connection if it returns false. */
  admit(connId: ConnectionId, greeting: Greeting | RefusalReason): greeting is Greeting {
    const { sockets, self } = this.#options;
    const reason = typeof greeting === 'string' ? greeting : refusalOf(greeting, self());
    if (reason !== null) {
      sockets.write(connId, encodeRefusal({ reason, shards: self().shards }));
      sockets.close(connId);
    }
    if (typeof greeting !== 'string') this.#report(greeting, reason);
    return reason === null;
  }

  #report(from: Greeting, reason: RefusalReason | null): void {
    const link = `${from.nodeId}/${from.shard}/${from.toShard}`;
    if (reason === null) return void this.#refused.delete(link);
    if (this.#refused.get(link) === reason) return;
    if (this.#refused.size >= REFUSED_MAX) this.#refused.clear();
    this.#refused.set(link, reason);
    this.#options.onRefused?.(from, reason);
  }
}
