/**
 * Resolves the host names of peers without blocking a dial. Every dial starts a new lookup and uses
 * the result of the last successful one, so a peer that moved is found on the next attempt and a
 * DNS outage does not keep nodes apart. Runs on the thread that owns the links.
 */
import { isIP } from 'node:net';
import { systemLookup } from '../../base/dns.js';
import type { Logger } from '../../observability/logger.js';

export type Lookup = (host: string) => Promise<readonly string[]>;

type Entry = { addresses: readonly string[]; isPending: boolean; isFailing: boolean };

export class HostResolver {
  readonly #logger: Logger;
  readonly #lookup: Lookup;
  readonly #entries = new Map<string, Entry>();

  constructor(logger: Logger, lookup: Lookup = systemLookup) {
    this.#logger = logger;
    this.#lookup = lookup;
  }

  /** Successive attempts rotate through a name's addresses. Null until the name has resolved. */
  addressOf(host: string, attempt: number): string | null {
    if (isIP(host) !== 0) return host;
    const entry = this.#entries.get(host) ?? { addresses: [], isPending: false, isFailing: false };
    this.#entries.set(host, entry);
    if (!entry.isPending) void this.#refresh(host, entry);
    return entry.addresses[attempt % entry.addresses.length] ?? null;
  }

  async #refresh(host: string, entry: Entry): Promise<void> {
    entry.isPending = true;
    try {
      entry.addresses = await this.#lookup(host);
      entry.isFailing = false;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (!entry.isFailing) this.#logger.warn({ host, code }, 'cannot resolve peer host name');
      entry.isFailing = true;
    } finally {
      entry.isPending = false;
    }
  }
}
