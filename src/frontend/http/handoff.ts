/** The shard side of an HTTP port without a fast path: moves connections to the main thread. */
import type { ConnectionId } from '../../native/sockets.js';
import type { ShardService } from '../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';

export class Handoff implements ShardFrontEnd {
  readonly #host: ShardHost;

  constructor(host: ShardHost) {
    this.#host = host;
  }

  accept(id: ConnectionId, { session }: ShardService): void {
    this.#host.sockets.setRaw(id);
    this.#host.moveToMain(id, session, new Uint8Array());
  }

  // No connection stays on this thread.
  onData(): void {}
  onClosed(): void {}
  stop(): void {}
}
