/** Hosts the main-thread parts of front ends, which serve connections that shards pass on. */
import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { assert } from '../../base/assert.js';
import type { TimerClock } from '../../base/clock.js';
import type { FrontEnd, MainFrontEnd, MainHost } from '../../frontend/front-end.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { Logger } from '../../observability/logger.js';
import type { Session } from '../../service/session.js';
import type { MainNotices } from '../runtime/thread-messages.js';
import { connectionsByProtocol, FrontEndSlot } from './front-end-slot.js';

export class MainFrontEnds {
  readonly #logger: Logger;
  readonly #tasks: ErrorBoundary;
  readonly #slots = new Map<string, FrontEndSlot<MainFrontEnd>>();
  readonly #sockets = new Map<Session, Socket>();

  constructor(frontEnds: readonly FrontEnd[], clock: TimerClock, host: MainHost) {
    const { logger, config } = host;
    const connectionsMax = config.cluster.settings['max.connections'];
    this.#logger = logger;
    this.#tasks = host.tasks;
    for (const { protocol, loadMain, isPreloaded } of frontEnds) {
      if (loadMain === undefined) continue;
      const create = async () => new (await loadMain())(host);
      const slot = new FrontEndSlot({ protocol, connectionsMax, clock, logger, create });
      this.#slots.set(protocol, slot);
      if (isPreloaded) slot.load();
    }
  }

  get connections(): Record<string, number> {
    return connectionsByProtocol(this.#slots);
  }

  sessions(): Iterable<Session> {
    return this.#sockets.keys();
  }

  disconnect(session: Session): void {
    this.#sockets.get(session)?.destroy();
  }

  load(protocol: string): void {
    this.#slots.get(protocol)?.load();
  }

  adopt({ fd, session, unread }: MainNotices['client']): void {
    const { protocol } = session.listener;
    const slot = this.#slots.get(protocol);
    assert(slot !== undefined, 'the front end has a main-thread part', { protocol });
    const isAdmitted = slot.admit(fd, (frontEnd) => {
      const socket = new Socket({ fd, readable: true, writable: true });
      this.#sockets.set(session, socket);
      socket.once('close', () => {
        this.#sockets.delete(session);
        slot.release();
      });
      if (unread.length > 0) socket.unshift(unread);
      try {
        frontEnd.accept(socket, session);
      } catch (error) {
        this.#tasks.report('connection', error);
        socket.destroy();
      }
    });
    if (isAdmitted) return;
    this.#logger.warn({ protocol, connections: slot.connections }, 'too many client connections');
    closeSync(fd);
  }

  /** Closes without finishing the requests in progress. */
  destroy(): void {
    for (const socket of this.#sockets.values()) socket.destroy();
    void this.close();
  }

  async close(): Promise<void> {
    const slots = [...this.#slots.values()];
    for (const slot of slots) slot.close();
    await Promise.all(slots.map((slot) => slot.frontEnd?.close()));
    for (const socket of this.#sockets.values()) socket.destroy();
  }
}
