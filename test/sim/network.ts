/**
 * The wire between nodes, in two temperaments: `links` behaves like connections (order kept, a lost
 * connection is noticed, reconnects), `datagrams` loses, repeats and reorders on its own. Cuts are
 * per direction in both. Messages go through the production wire codec; all groups of two nodes
 * share one connection.
 */
import type { PartitionKey, VoterId } from '#src/base/partition-key.js';
import { Prng } from '#src/base/prng.js';
import type { RaftMessage } from '#src/raft/messages.js';
import { PEER_VERSIONS } from '#src/replication/transport/peer-version.js';
import { readMessage, writeMessage } from '#src/replication/transport/raft-wire.js';
import { WireReader } from '#src/replication/transport/wire-reader.js';
import { WireWriter } from '#src/replication/transport/wire-writer.js';
import { Violation, type World } from './world.js';

export type NetworkKnobs = {
  readonly kind: 'links' | 'datagrams';
  readonly delayMsMin: number;
  readonly delayMsMax: number;
  /** Datagrams only. */
  readonly loss: number;
  readonly repeat: number;
  /** Links only: what a node says to another one in a turn arrives as one, as a frame does. */
  readonly isFramed: boolean;
  /**
   * Links only: a cut holds back what was sent, as TCP does, until it is healed or one side gives
   * the connection up. Otherwise the first byte that is lost ends it.
   */
  readonly isPatient: boolean;
};

export type Delivery = {
  readonly group: PartitionKey;
  readonly message: RaftMessage;
  readonly payload: Buffer;
};

type Frame = { readonly sentMs: number; readonly generation: number; readonly list: Delivery[] };

/** One end of the network. */
export type Station = {
  readonly nodeId: number;
  /** A wiped disk is another directory: messages to the old one are not for it. */
  readonly id: VoterId;
  /** New with every start: what was sent to an older life is lost. */
  readonly life: number;
  readonly isUp: boolean;
  /** All of them in one turn. */
  onMessages(list: readonly Delivery[]): void;
  /** A message of the control plane, packed. */
  onControl?(from: number, bytes: Buffer): void;
  /** A beat's frame. */
  onHeartbeat?(from: number, frame: Buffer): void;
  onLink(nodeId: number, isUp: boolean): void;
};

type Link = { readonly generation: number; arrivalUp: number; arrivalDown: number };

/** Something on its way. */
type Parcel = {
  readonly from: number;
  readonly to: number;
  readonly give: (station: Station) => void;
  /** Of its connection; -1 for a datagram. */
  readonly generation: number;
  /** Of the receiver, when it was sent. */
  readonly life: number | undefined;
};

const RECONNECT_MS = 120;
const RESEND_MS = 200;
const NODES = 16;

/** Drawn apart, as frames are. */
export function isPatient(seed: number): boolean {
  return new Prng(seed ^ 0x9a7e).chance(0.5);
}

/** Drawn apart: the rest of a plan stays what it was before there were frames. */
export function isFramed(seed: number): boolean {
  return new Prng(seed ^ 0xf4a3).chance(0.5);
}

export class Network {
  readonly #world: World;
  readonly #random: Prng;
  readonly #tuning: NetworkKnobs;
  readonly #stations: (Station | undefined)[] = [];
  /** Directions that lose everything. */
  readonly #cuts = new Set<number>();
  /** Standing connections. */
  readonly #links = new Map<number, Link>();
  /** Ends of connections that this side has not heard of yet: by whom, about whom. */
  readonly #untold = new Set<number>();
  /** The newest frame of each direction. */
  readonly #frames = new Map<number, Frame>();
  /** What a cut holds back, by direction. */
  readonly #held = new Map<number, Parcel[]>();
  #generation = 0;
  #slowdown = 1;
  #isCalm = false;
  readonly #wire = new WireWriter();

  constructor(world: World, random: Prng, tuning: NetworkKnobs) {
    this.#world = world;
    this.#random = random;
    this.#tuning = tuning;
  }

  join(station: Station): void {
    this.#stations[station.nodeId] = station;
    for (const other of this.#stations) {
      if (other !== undefined && other !== station) {
        this.#connectLater(station.nodeId, other.nodeId);
      }
    }
  }

  /** The process died: the kernel closes its connections, and the others notice. */
  leave(nodeId: number): void {
    for (const other of this.#stations) {
      if (other !== undefined && other.nodeId !== nodeId) this.#disconnect(nodeId, other.nodeId);
    }
  }

  cut(from: number, to: number): void {
    this.#cuts.add(from * NODES + to);
  }

  heal(): void {
    this.#cuts.clear();
    this.#slowdown = 1;
    this.#release();
    for (const a of this.#stations) {
      for (const b of this.#stations) {
        if (a !== undefined && b !== undefined && a.nodeId < b.nodeId) {
          this.#connectLater(a.nodeId, b.nodeId);
        }
      }
    }
  }

  /** The time of faults is over: nothing is lost, repeated or overtaken any more. */
  calm(): void {
    this.#isCalm = true;
    this.heal();
  }

  /** Everything takes this many times as long. */
  slowDown(factor: number): void {
    this.#slowdown = factor;
  }

  /** False when the sender knows that it cannot be delivered. */
  send(group: PartitionKey, message: RaftMessage, payload: Buffer): boolean {
    const from = message.from.nodeId;
    const to = message.to.nodeId;
    const station = this.#stations[to];
    if (station !== undefined && station.id.directoryId !== message.to.directoryId) {
      this.#world.branch('sent-to-lost-directory');
      return false;
    }
    const received = this.#throughWire(message);
    const delivery = { group, message: received, payload };
    if (this.#tuning.kind === 'links') return this.#sendByLink(from, to, delivery);
    const give = (to: Station): void => to.onMessages([delivery]);
    if (!this.#isCalm && this.#random.chance(this.#tuning.loss)) {
      this.#world.count('loss');
      return true;
    }
    const { nowMs } = this.#world;
    this.#deliverAt(nowMs + this.#delay(), from, to, give, -1);
    if (!this.#isCalm && this.#random.chance(this.#tuning.repeat)) {
      this.#world.count('repeat');
      this.#deliverAt(nowMs + this.#delay() * 4, from, to, give, -1);
    }
    return true;
  }

  #sendByLink(from: number, to: number, delivery: Delivery): boolean {
    const link = this.#links.get(linkOf(from, to));
    if (link === undefined) return false;
    const { nowMs } = this.#world;
    const { generation } = link;
    const direction = from * NODES + to;
    const open = this.#tuning.isFramed ? this.#frames.get(direction) : undefined;
    // A turn sends at its end, so at one time.
    if (open?.sentMs === nowMs && open.generation === generation) {
      open.list.push(delivery);
      return true;
    }
    const list = [delivery];
    this.#frames.set(direction, { sentMs: nowMs, generation, list });
    const give = (station: Station): void => station.onMessages(list);
    this.#deliverAt(this.#inOrder(link, from < to), from, to, give, generation);
    return true;
  }

  /** Between the main threads of two nodes, over connections only; false when there is none. */
  sendControl(from: number, to: number, bytes: Buffer): boolean {
    const link = this.#links.get(linkOf(from, to));
    if (link === undefined) return false;
    const give = (station: Station): void => station.onControl?.(from, bytes);
    this.#deliverAt(this.#inOrder(link, from < to), from, to, give, link.generation);
    return true;
  }

  /** A beat; lost where there is no connection. */
  sendBeat(from: number, to: number, frame: Buffer): void {
    const link = this.#links.get(linkOf(from, to));
    if (link === undefined) return;
    const give = (station: Station): void => station.onHeartbeat?.(from, frame);
    this.#deliverAt(this.#inOrder(link, from < to), from, to, give, link.generation);
  }

  /** One side gives the connection up. */
  close(by: number, other: number): void {
    if (!this.#links.delete(linkOf(by, other))) return;
    // Over a cut the other side does not hear of it either.
    if (!this.#cuts.has(by * NODES + other)) this.#tellDown(other, by);
    this.#connectLater(by, other);
  }

  #throughWire(message: RaftMessage): RaftMessage {
    const { from, to } = message;
    this.#wire.clear();
    writeMessage(this.#wire, message, PEER_VERSIONS.highest);
    // A copy: it arrives when others have been written.
    const bytes = Buffer.from(this.#wire.bytes);
    const reader = new WireReader(bytes, 0, bytes.length);
    const decoded = readMessage(reader, from, to, PEER_VERSIONS.highest);
    if (decoded === null) throw new Violation('wire', `cannot decode a ${message.type}`);
    return decoded;
  }

  /** Nothing overtakes what was sent before on the same connection. */
  #inOrder(link: Link, isUpwards: boolean): number {
    const atMs = this.#world.nowMs + this.#delay();
    if (isUpwards) {
      link.arrivalUp = Math.max(atMs, link.arrivalUp);
      return link.arrivalUp;
    }
    link.arrivalDown = Math.max(atMs, link.arrivalDown);
    return link.arrivalDown;
  }

  #deliverAt(
    atMs: number,
    from: number,
    to: number,
    give: (station: Station) => void,
    generation: number,
  ): void {
    const life = this.#stations[to]?.life;
    this.#world.at(atMs, () => this.#arrive({ from, to, give, generation, life }));
  }

  #arrive(parcel: Parcel): void {
    const { from, to, generation, life, give } = parcel;
    const station = this.#stations[to];
    if (station === undefined || !station.isUp) return;
    const isOfLink = generation !== -1;
    if (this.#cuts.size > 0 && this.#cuts.has(from * NODES + to)) {
      this.#world.count('cut-message');
      if (isOfLink && this.#tuning.isPatient) return this.#hold(parcel);
      // A hole in a stream of bytes ends the connection.
      if (isOfLink) this.#disconnect(from, to);
      return;
    }
    if (isOfLink) {
      const link = this.#links.get(linkOf(from, to));
      if (link?.generation !== generation || station.life !== life) return;
      // Nothing overtakes what a cut has held back.
      if (this.#held.get(from * NODES + to)?.[0]?.generation === generation) {
        return this.#hold(parcel);
      }
    }
    give(station);
  }

  #hold(parcel: Parcel): void {
    const direction = parcel.from * NODES + parcel.to;
    const held = this.#held.get(direction);
    // What an older connection held back is lost with it.
    if (held?.[0]?.generation === parcel.generation) held.push(parcel);
    else this.#held.set(direction, [parcel]);
  }

  /** TCP sends again what was not acknowledged, some time after the cut. */
  #release(): void {
    for (const [direction, parcels] of this.#held) {
      this.#world.branch('held-back');
      this.#world.after(this.#random.int(1, RESEND_MS), () => {
        if (this.#held.get(direction) !== parcels) return;
        this.#held.delete(direction);
        for (const parcel of parcels) this.#arrive(parcel);
      });
    }
  }

  #connectLater(a: number, b: number): void {
    if (this.#tuning.kind !== 'links') return;
    this.#world.after(this.#random.int(1, RECONNECT_MS), () => {
      if (this.#links.has(linkOf(a, b))) return;
      const [one, other] = [this.#stations[a], this.#stations[b]];
      if (one === undefined || other === undefined) return;
      if (!one.isUp || !other.isUp) return;
      if (this.#cuts.has(a * NODES + b) || this.#cuts.has(b * NODES + a)) {
        this.#connectLater(a, b);
        return;
      }
      const generation = ++this.#generation;
      this.#links.set(linkOf(a, b), { generation, arrivalUp: 0, arrivalDown: 0 });
      // A connection that takes the place of another one says first that the other is gone.
      if (this.#untold.delete(a * NODES + b)) one.onLink(b, false);
      if (this.#untold.delete(b * NODES + a)) other.onLink(a, false);
      one.onLink(b, true);
      other.onLink(a, true);
    });
  }

  #disconnect(a: number, b: number): void {
    if (!this.#links.delete(linkOf(a, b))) return;
    this.#world.branch('link-down');
    this.#tellDown(a, b);
    this.#tellDown(b, a);
    this.#connectLater(a, b);
  }

  #tellDown(at: number, about: number): void {
    const direction = at * NODES + about;
    this.#untold.add(direction);
    this.#world.after(this.#delay(), () => {
      const station = this.#stations[at];
      if (this.#untold.delete(direction) && station?.isUp) station.onLink(about, false);
    });
  }

  #delay(): number {
    const { delayMsMin, delayMsMax } = this.#tuning;
    if (this.#isCalm) return delayMsMin;
    return (delayMsMin + this.#random.float() * (delayMsMax - delayMsMin)) * this.#slowdown;
  }
}

function linkOf(a: number, b: number): number {
  return a < b ? a * NODES + b : b * NODES + a;
}
