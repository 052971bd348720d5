/**
 * The connection of one lane. Before its SASL session expires, a second connection logs in and
 * takes over once the requests in flight have completed, so a long run sees no errors.
 */
import type { Address } from '../client/address.js';
import { Connection } from '../client/connection.js';
import { type FrameEvents, FrameSocket } from '../client/frame-socket.js';
import type { ClientSecurity } from '../client/security.js';
import { CLIENT_ID } from './requests.js';

const LOGIN_TIMEOUT_MS = 15_000;
const TIMER_MS_MAX = 2 ** 31 - 1;
/** How late a renewal may be before frames wait for it, as a share of the renewal interval. */
const RENEWAL_GRACE_SHARE = 0.1;

/** Every frame that is sent must get a response. */
export type LaneSocket = {
  send(frame: Uint8Array): void;
  corked(act: () => void): void;
  close(): void;
};

export async function openLaneSocket(
  address: Address,
  security: ClientSecurity | undefined,
  events: FrameEvents,
): Promise<LaneSocket> {
  if ((security?.tls ?? security?.sasl) === undefined) return FrameSocket.open(address, events);
  const connect = () =>
    Connection.open(address, {
      clientId: CLIENT_ID,
      connectTimeoutMs: LOGIN_TIMEOUT_MS,
      requestTimeoutMs: LOGIN_TIMEOUT_MS,
      security,
    });
  const first = await connect();
  if (first.renewAtMs === Infinity) return first.detach(events);
  return new RenewingSocket(first, connect, events);
}

class RenewingSocket implements LaneSocket {
  readonly #connect: () => Promise<Connection>;
  readonly #events: FrameEvents;
  #socket: FrameSocket;
  #inFlight = 0;
  /** Logged in, and waiting for `#inFlight` to reach zero. */
  #successor: Connection | null = null;
  /** Frames for the successor, bounded by the lane's in-flight limit. */
  readonly #held: Uint8Array[] = [];
  /** From then on the session may expire before a frame arrives, so frames wait for the next. */
  #holdAtMs = Infinity;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(first: Connection, connect: () => Promise<Connection>, events: FrameEvents) {
    this.#connect = connect;
    this.#events = events;
    this.#socket = this.#adopt(first);
  }

  send(frame: Uint8Array): void {
    if (this.#successor !== null || performance.now() >= this.#holdAtMs) this.#held.push(frame);
    else this.#write(frame);
  }

  corked(act: () => void): void {
    this.#socket.corked(act);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#socket.close();
    this.#successor?.close();
  }

  #write(frame: Uint8Array): void {
    this.#inFlight += 1;
    this.#socket.send(frame);
  }

  #adopt(connection: Connection): FrameSocket {
    const delayMs = Math.min(connection.renewAtMs - performance.now(), TIMER_MS_MAX);
    this.#holdAtMs = connection.renewAtMs + delayMs * RENEWAL_GRACE_SHARE;
    this.#timer = setTimeout(() => void this.#renew(), Math.max(0, delayMs));
    return connection.detach({
      onFrame: (bytes, start, end) => {
        this.#inFlight -= 1;
        this.#events.onFrame(bytes, start, end);
        this.#maybeSwitch();
      },
      onClosed: (reason) => this.#fail(reason),
    });
  }

  async #renew(): Promise<void> {
    try {
      this.#successor = await this.#connect();
    } catch (error) {
      return this.#fail((error as Error).message);
    }
    if (this.#isClosed) this.#successor.close();
    this.#maybeSwitch();
  }

  #maybeSwitch(): void {
    if (this.#successor === null || this.#inFlight > 0) return;
    if (!this.#successor.isOpen) return this.#fail('closed by the broker');
    this.#socket.close();
    this.#socket = this.#adopt(this.#successor);
    this.#successor = null;
    for (const frame of this.#held.splice(0)) this.#write(frame);
  }

  #fail(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.onClosed(reason);
  }
}
