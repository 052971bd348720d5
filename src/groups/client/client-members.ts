/**
 * The members of one client group. Each source, a thread of some node, offers the clients that are
 * connected to it. A client is a member while any source offers it, and its newest offer counts.
 *
 * Offers are soft state, which sources send again to a new coordinator. Until they have, the
 * restored members are placeholders and the list is incomplete. Pure.
 */
import type { Deadline } from '../../base/deadlines.js';
import { CLIENT_KEYS } from '../group-records.js';
import { type ClientMember, hasSameTopics, isSameMember, memberBytes } from './client-calls.js';
import {
  CLIENT_MEMBER_VALUE,
  type ClientEnvironment,
  type ClientRecord,
} from './client-records.js';
import {
  GROUP_BYTES_MAX,
  MEMBERS_MAX,
  REJOIN_MS,
  SOURCE_TIMEOUT_MS,
  SOURCES_MAX,
} from './limits.js';

/** A higher `stamp` is newer. */
type Offer = ClientMember & { readonly stamp: number };

type Source = {
  serial: number;
  offers: ReadonlyMap<string, Offer>;
  bytes: number;
  readonly lapse: Deadline;
};

export class ClientMembers {
  readonly #env: ClientEnvironment;
  readonly #onChange: () => void;
  readonly #sources = new Map<string, Source>();
  readonly #members = new Map<string, ClientMember>();
  /** Restored members that no source has offered yet. */
  readonly #awaited = new Set<string>();
  readonly #rejoin: Deadline;
  #bytes = 0;
  #stamp = 0;

  /** `onChange` follows a change of the client ids, of a member's topics, or of `isComplete`. */
  constructor(env: ClientEnvironment, onChange: () => void) {
    this.#env = env;
    this.#onChange = onChange;
    this.#rejoin = env.deadlines.create(() => {
      this.#awaited.clear();
      this.#reconcile();
    });
  }

  get all(): ReadonlyMap<string, ClientMember> {
    return this.#members;
  }

  get isComplete(): boolean {
    return this.#awaited.size === 0;
  }

  restore(clientId: string, value: Buffer): void {
    const host = CLIENT_MEMBER_VALUE.decode(value);
    this.#members.set(clientId, { clientId, host, topics: [], details: '' });
    this.#awaited.add(clientId);
    this.#env.deadlines.set(this.#rejoin, this.#env.now() + REJOIN_MS);
  }

  /** Keeps a source's offers alive. False if those of `serial` are unknown. */
  renew(sourceId: string, serial: number): boolean {
    const source = this.#sources.get(sourceId);
    if (source === undefined) return false;
    this.#env.deadlines.set(source.lapse, this.#env.now() + SOURCE_TIMEOUT_MS);
    return source.serial >= serial;
  }

  /** Replaces a source's offers, unless newer ones are known. False if they do not fit. */
  offer(sourceId: string, serial: number, members: readonly ClientMember[]): boolean {
    if (this.renew(sourceId, serial)) return true;
    const old = this.#sources.get(sourceId);
    const bytes = members.reduce((sum, member) => sum + memberBytes(member), 0);
    if (this.#bytes - (old?.bytes ?? 0) + bytes > GROUP_BYTES_MAX) return false;
    if (old === undefined && this.#sources.size >= SOURCES_MAX) return false;
    const source = old ?? this.#addSource(sourceId);
    const offers = members.map((member): [string, Offer] => {
      const known = source.offers.get(member.clientId);
      const isSame = known !== undefined && isSameMember(known, member);
      return [member.clientId, isSame ? known : { ...member, stamp: ++this.#stamp }];
    });
    this.#bytes += bytes - source.bytes;
    Object.assign(source, { serial, bytes, offers: new Map(offers) });
    this.#reconcile();
    return true;
  }

  close(): void {
    const { deadlines } = this.#env;
    deadlines.cancel(this.#rejoin);
    for (const { lapse } of this.#sources.values()) deadlines.cancel(lapse);
  }

  /** A source without offers stays until it lapses, so that its late requests are ignored. */
  #addSource(sourceId: string): Source {
    const lapse = this.#env.deadlines.create(() => {
      this.#sources.delete(sourceId);
      this.#bytes -= source.bytes;
      this.#reconcile();
    });
    const source: Source = { serial: -1, offers: new Map(), bytes: 0, lapse };
    this.#sources.set(sourceId, source);
    this.renew(sourceId, 0);
    return source;
  }

  #reconcile(): void {
    const offered = this.#newestOffers();
    const members = this.#members;
    const wasComplete = this.isComplete;
    const records: ClientRecord[] = [];
    for (const clientId of members.keys()) {
      if (offered.has(clientId) || this.#awaited.has(clientId)) continue;
      members.delete(clientId);
      records.push({ type: CLIENT_KEYS.member, memberId: clientId, value: null });
    }
    const sizeMax = Math.min(MEMBERS_MAX, members.size + this.#env.recordsLeft());
    let hasNewTopics = false;
    for (const [clientId, offer] of offered) {
      const known = members.get(clientId);
      if (known === undefined) {
        if (members.size >= sizeMax) continue;
        const value = CLIENT_MEMBER_VALUE.encode(offer.host);
        records.push({ type: CLIENT_KEYS.member, memberId: clientId, value });
      } else if (!this.#awaited.delete(clientId)) {
        hasNewTopics ||= !hasSameTopics(known, offer);
      }
      members.set(clientId, offer);
    }
    this.#env.write(records);
    if (records.length > 0 || hasNewTopics || this.isComplete !== wasComplete) this.#onChange();
  }

  #newestOffers(): Map<string, Offer> {
    const newest = new Map<string, Offer>();
    for (const { offers } of this.#sources.values()) {
      for (const [clientId, offer] of offers) {
        if (offer.stamp > (newest.get(clientId)?.stamp ?? 0)) newest.set(clientId, offer);
      }
    }
    return newest;
  }
}
