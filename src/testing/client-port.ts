/**
 * One listener of a test node. It is bound before the node starts, because the node advertises the
 * port, and closed while the node is down, so that connections are refused.
 */
import { closeSync } from 'node:fs';
import { SocketLayer } from '../native/sockets.js';

const SLAB_BYTES = 4 * 1024;
/** Accepted connections are handed to a shard unread. */
const NOTHING_READ = { frameBytesMax: 1, outboundBytesMax: 1, slabBytes: SLAB_BYTES };

export class ClientPort {
  readonly port: number;
  /** Receives each accepted descriptor. Until it is set, connections are closed. */
  onAccepted: (fd: number) => void = closeSync;
  isClosed = false;
  readonly #layer: SocketLayer;

  /**
   * `port` 0 lets the system choose.
   * @throws LograftError ADDRESS_IN_USE
   */
  constructor(host: string, port: number) {
    this.#layer = new SocketLayer({
      ...NOTHING_READ,
      handler: {
        onAccepted: (fd) => (this.isClosed ? closeSync(fd) : this.onAccepted(fd)),
        onFrame: () => undefined,
        onTurnEnd: () => undefined,
        onOpened: () => undefined,
        onClosed: () => undefined,
        onDrained: () => undefined,
      },
    });
    try {
      this.port = this.#layer.listen(host, port, 'handoff').port;
    } catch (error) {
      this.#layer.destroy();
      throw error;
    }
  }

  close(): void {
    this.isClosed = true;
    this.#layer.destroy();
  }
}
