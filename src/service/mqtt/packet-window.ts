/**
 * The packet ids that a session has in use, in both directions, and their changes since they were
 * last stored. A message that is acknowledged in between is never stored. Pure.
 */
import type { Offset } from '../../base/units.js';
import type {
  Inbound,
  InFlight,
  Progress,
  SessionContent,
} from '../../delivery/mqtt/session-calls.js';

const PACKET_ID_MAX = 65_535;

export type Slot = {
  readonly packetId: number;
  /** Null for an id that the front end has reserved. */
  message: InFlight | null;
  /** What the coordinator has. */
  stored: InFlight | null;
  /** On this connection. */
  isSent: boolean;
};

export class PacketWindow {
  /** In the order of sending. */
  readonly slots = new Map<number, Slot>();
  readonly #receiveMax: number;
  #sentCount = 0;
  #lastPacketId = 0;
  #settled: number[] = [];
  /** Created on first use: most sessions never publish with QoS 2. */
  #inbound: { readonly ids: Map<number, string>; readonly changed: Set<number> } | null = null;

  constructor({ inFlight, received }: SessionContent, receiveMax: number) {
    this.#receiveMax = receiveMax;
    for (const message of inFlight) {
      const { packetId } = message;
      this.slots.set(packetId, { packetId, message, stored: message, isSent: false });
      this.#lastPacketId = packetId;
    }
    for (const { packetId, id } of received) this.setInbound(packetId, id);
    this.#inbound?.changed.clear();
  }

  get hasCredit(): boolean {
    return this.#sentCount < this.#receiveMax;
  }

  /** A slot that counts as sent. */
  open(): Slot {
    do this.#lastPacketId = (this.#lastPacketId % PACKET_ID_MAX) + 1;
    while (this.slots.has(this.#lastPacketId));
    const slot = { packetId: this.#lastPacketId, message: null, stored: null, isSent: true };
    this.slots.set(slot.packetId, slot);
    this.#sentCount++;
    return slot;
  }

  markSent(slot: Slot): void {
    if (!slot.isSent) this.#sentCount++;
    slot.isSent = true;
  }

  isOpen(slot: Slot): boolean {
    return this.slots.get(slot.packetId) === slot;
  }

  settle(slot: Slot): void {
    if (!this.isOpen(slot)) return;
    this.slots.delete(slot.packetId);
    if (slot.isSent) this.#sentCount--;
    if (slot.stored !== null) this.#settled.push(slot.packetId);
  }

  inbound(packetId: number): string | undefined {
    return this.#inbound?.ids.get(packetId);
  }

  inboundIds(): Iterable<string> {
    return this.#inbound?.ids.values() ?? [];
  }

  setInbound(packetId: number, id: string | null): void {
    this.#inbound ??= { ids: new Map(), changed: new Set() };
    this.#inbound.changed.add(packetId);
    if (id === null) this.#inbound.ids.delete(packetId);
    else this.#inbound.ids.set(packetId, id);
  }

  /** The changes count as stored from now on. */
  takeProgress(position: Offset): Progress {
    const inFlight: InFlight[] = [];
    for (const slot of this.slots.values()) {
      if (slot.message !== null && slot.message !== slot.stored) inFlight.push(slot.message);
      slot.stored = slot.message;
    }
    const released: number[] = [];
    const received: Inbound[] = [];
    for (const packetId of this.#inbound?.changed ?? []) {
      const id = this.inbound(packetId);
      if (id === undefined) released.push(packetId);
      else received.push({ packetId, id });
    }
    this.#inbound?.changed.clear();
    const settled = this.#settled.splice(0);
    return { kind: 'progress', position, settled, inFlight, released, received };
  }
}
