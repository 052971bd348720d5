/**
 * Checks the retained status of one MQTT device (Q3). Its connection N has the retained will
 * "offline N", and publishes a retained "online N". Pure.
 */
import type { Report } from './violation.js';

/** A node closes a connection this soon after the coordinator has ended it. */
export const CLOSE_MS_MAX = 30_000;

type Connection = {
  /** When its "online" was confirmed. */
  onlineMs: number;
  /** When its will was first read. */
  offlineMs: number;
  isClosed: boolean;
};

export class Presence {
  readonly #device: string;
  readonly #report: Report;
  /** Only those that got a CONNACK. A node may process any other CONNECT late. */
  readonly #connections = new Map<number, Connection>();
  readonly #reported = new Set<string>();

  constructor(device: string, report: Report) {
    this.#device = device;
    this.#report = report;
  }

  accepted(number: number): void {
    this.#connections.set(number, { onlineMs: Infinity, offlineMs: Infinity, isClosed: false });
  }

  online(number: number, atMs: number): void {
    (this.#connections.get(number) as Connection).onlineMs = atMs;
  }

  closed(number: number): void {
    const connection = this.#connections.get(number);
    if (connection !== undefined) connection.isClosed = true;
  }

  /** A subscription that began at `startMs` got this retained message. */
  read(status: string, startMs: number): void {
    const [state, text] = status.split(' ');
    const number = Number(text);
    const connection = this.#connections.get(number);
    // An unconfirmed "online" may take effect at any time.
    if (connection === undefined || (state === 'online' && connection.onlineMs > startMs)) return;
    const newer = [...this.#connections].find(([n, it]) => n > number && it.onlineMs < startMs);
    if (newer !== undefined) this.#fail(status, `after "online ${newer[0]}" was confirmed`);
    if (state === 'online' || connection.isClosed) return;
    connection.offlineMs = Math.min(connection.offlineMs, startMs);
    if (startMs > connection.offlineMs + CLOSE_MS_MAX) this.#fail(status, 'while it is connected');
  }

  #fail(status: string, when: string): void {
    if (!this.#reported.has(status)) this.#report('Q3', `${this.#device} is "${status}" ${when}`);
    this.#reported.add(status);
  }
}
