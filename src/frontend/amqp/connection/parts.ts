/** The parts of one channel or connection, by class. */
import type { Part } from '../handler.js';

export class Parts<Owner> {
  readonly #parts = new Map<unknown, Part>();
  #closing: Promise<unknown> | undefined;

  get<P extends Part>(kind: new (owner: Owner) => P, owner: Owner): P {
    let part = this.find(kind);
    if (part === undefined) {
      part = new kind(owner);
      this.#parts.set(kind, part);
    }
    return part;
  }

  find<P extends Part>(kind: new (owner: Owner) => P): P | undefined {
    return this.#parts.get(kind) as P | undefined;
  }

  onDrained(): void {
    for (const part of this.#parts.values()) part.onDrained?.();
  }

  async drain(): Promise<void> {
    await Promise.all(Array.from(this.#parts.values(), (part) => part.drain?.()));
  }

  /** Never rejects. A repeated call waits for the first. */
  async close(onError: (error: unknown) => void): Promise<void> {
    const close = async (part: Part) => part.close();
    this.#closing ??= Promise.all(
      Array.from(this.#parts.values(), (part) => close(part).catch(onError)),
    );
    await this.#closing;
  }
}
