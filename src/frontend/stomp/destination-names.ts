/**
 * STOMP's names of destinations. `/temp-queue/x` is private to a connection, which creates it on
 * first use under a unique name. Other connections see it as `/remote-temp-queue/UNIQUE`.
 */
import {
  type Destination,
  type DestinationKind,
  formatDestination,
  parseDestination,
} from '../../service/destinations/destination.js';
import type { DestinationClient } from '../../service/destinations/destination-client.js';

const PREFIXES: Readonly<Record<DestinationKind, string>> = {
  queue: '/queue/',
  topic: '/topic/',
  'temp-queue': '/remote-temp-queue/',
  'temp-topic': '/remote-temp-topic/',
};
const PREFIXED = /^\/(?:(queue|topic)|(?:remote-)?(temp-queue|temp-topic))\//;
const PRIVATE = /^\/(temp-queue|temp-topic)\//;

export class DestinationNames {
  readonly #client: DestinationClient;
  /** By the client's name. */
  readonly #temporaries = new Map<string, Destination>();
  /** The client's names by unique name. */
  readonly #privateNames = new Map<string, string>();

  constructor(client: DestinationClient) {
    this.#client = client;
  }

  /** Creates the temporary destinations that the text names. Null if none is missing. */
  createMissing(text = ''): Promise<void> | null {
    if (!text.includes('/temp-')) return null;
    const missing = partsOf(text).filter((it) => PRIVATE.test(it) && !this.#temporaries.has(it));
    return missing.length === 0 ? null : this.#create(new Set(missing));
  }

  /** Call `createMissing` first. As in ActiveMQ, a name without a prefix is a queue's. */
  parse(text: string): Destination {
    if (!text.includes(',')) return this.#parsePart(text.trim());
    const parts = partsOf(text).flatMap((part) => (part === '' ? [] : this.#parsePart(part)));
    const [{ kind, name } = this.#parsePart(''), ...others] = parts;
    return { kind, name: [name, ...others.map(formatDestination)].join(',') };
  }

  format({ kind, name }: Destination): string {
    const isTemporary = kind === 'temp-queue' || kind === 'temp-topic';
    return (isTemporary ? this.#privateNames.get(name) : undefined) ?? PREFIXES[kind] + name;
  }

  async #create(texts: ReadonlySet<string>): Promise<void> {
    for (const text of texts) {
      const kind = PRIVATE.exec(text)?.[1] as DestinationKind;
      const destination = { kind, name: this.#client.newMessageId() };
      await this.#client.create(destination);
      this.#temporaries.set(text, destination);
      this.#privateNames.set(destination.name, text);
    }
  }

  #parsePart(text: string): Destination {
    const match = PREFIXED.exec(text);
    if (match === null) return parseDestination(text, 'queue');
    const kind = (match[1] ?? match[2]) as DestinationKind;
    return this.#temporaries.get(text) ?? { kind, name: text.slice(match[0].length) };
  }
}

export function hasPrefix(text: string): boolean {
  return PREFIXED.test(text.trim());
}

function partsOf(text: string): string[] {
  return text.split(',').map((part) => part.trim());
}
