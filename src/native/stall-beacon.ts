/**
 * A native thread that sends a fixed frame on its sockets while the owner's event loop is blocked.
 * See `native/core/stall_beacon.h`. Used by its owner's thread only.
 */
import { native } from './addon.js';

/** An idle thread ticks at least every 150 ms, and peers suspect a link after 400 ms. */
const OVERDUE_MS = 160;
const INTERVAL_MS = 100;

export class StallBeacon {
  readonly #handle: object;

  constructor(frame: Uint8Array) {
    this.#handle = native.beaconOpen(frame, OVERDUE_MS, INTERVAL_MS);
  }

  /** Registers a duplicate of the socket. Returns its key, or null if no descriptor is free. */
  add(fd: number): number | null {
    const key = native.beaconAdd(this.#handle, fd);
    return key < 0 ? null : key;
  }

  remove(key: number): void {
    native.beaconRemove(this.#handle, key);
  }

  /**
   * Reports that the event loop runs. Returns the longest time since the previous call, in
   * milliseconds, in which the beacon did not run either: large only if the process was paused.
   */
  touch(): number {
    return native.beaconTouch(this.#handle);
  }

  close(): void {
    native.beaconClose(this.#handle);
  }
}
