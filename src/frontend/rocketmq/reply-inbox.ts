/**
 * Receives the replies to one connection's requests. A responder copies the request's
 * REPLY_TO_CLIENT, so the broker appends this inbox's address to it. Any node can route to that.
 */
import { asBuffer } from '../../base/as-buffer.js';
import { isPinned, pinnedId } from '../../base/pinned-id.js';
import type { ShardService } from '../../service/service.js';
import { NOTICE } from './codec/codes.js';
import type { Notify } from './codec/command.js';

export const REPLY_TO = 'REPLY_TO_CLIENT';

export class ReplyInbox {
  readonly #service: ShardService;
  readonly #notify: Notify;
  #address: string | null = null;
  #isClosed = false;

  constructor(service: ShardService, notify: Notify) {
    this.#service = service;
    this.#notify = notify;
  }

  /** The value of REPLY_TO_CLIENT for a request. A forwarded request keeps its own. */
  replyTo(clientId: string): string {
    if (splitReplyTo(clientId) !== null || this.#isClosed) return clientId;
    const service = this.#service;
    if (this.#address === null) {
      this.#address = pinnedId(service.nodeId, (key) => service.isOnThisShard(key));
      service.replies.listen(
        this.#address,
        'rocketmq',
        service.boundary,
        ({ properties, body }) => {
          const fields = JSON.parse(asBuffer(properties).toString()) as Record<string, string>;
          this.#notify({ code: NOTICE.REPLY, fields, body });
        },
      );
    }
    return clientId + this.#address;
  }

  close(): void {
    this.#isClosed = true;
    if (this.#address !== null) this.#service.replies.unlisten(this.#address);
  }
}

export function splitReplyTo(value: string): { clientId: string; address: string } | null {
  const at = value.lastIndexOf('~', value.lastIndexOf('~') - 1);
  const address = value.slice(at);
  return at >= 0 && isPinned(address) ? { clientId: value.slice(0, at), address } : null;
}
