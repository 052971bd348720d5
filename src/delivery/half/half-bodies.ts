/**
 * The bodies of open messages stay in the coordinator's log. Before the log is trimmed at a
 * snapshot, those below it are copied to the end, so an old message pins no other records.
 */
import { copyBytes } from '../../base/copy-bytes.js';
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import type { StateMachineContext } from '../../coordinator/state-machine.js';
import { iterateRecords } from '../../records/records.js';
import type { HalfChange } from './half-records.js';
import type { HalfStore } from './half-store.js';
import { STEP_BYTES_MAX } from './limits.js';
import type { StoredBody } from './stored-body.js';

const RELOCATIONS_PER_TICK = 512;

export class HalfBodies {
  readonly #log: CoordinatorLog;
  readonly #context: StateMachineContext<HalfChange>;
  readonly #store: HalfStore;
  /** The previous place of each body whose copy is not committed, and so not readable, yet. */
  readonly #relocating = new Map<StoredBody, Offset>();
  /** The bodies of the batch that was read last, until the next tick. Atomic sends share one. */
  readonly #recent = new Map<Offset, Uint8Array>();
  #trimOffset: Offset | null = null;

  constructor(log: CoordinatorLog, context: StateMachineContext<HalfChange>, store: HalfStore) {
    this.#log = log;
    this.#context = context;
    this.#store = store;
  }

  /** Null if the body cannot be read now. */
  read(message: StoredBody): Uint8Array | null {
    const offset = this.#relocating.get(message) ?? message.bodyOffset;
    try {
      if (!this.#recent.has(offset)) this.#load(offset);
      return this.#recent.get(offset) ?? null;
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      return null;
    }
  }

  /** An atomic send is in the state before its body is committed. */
  isReadable({ serial }: StoredBody): boolean {
    return serial < this.#log.highWatermark;
  }

  /** `offset` is that of a committed snapshot. */
  trimAt(offset: Offset): void {
    this.#trimOffset ??= offset;
  }

  tick(): void {
    this.#recent.clear();
    const trimOffset = this.#trimOffset;
    if (trimOffset === null || this.#relocating.size > 0) return;
    const { open, commits } = this.#store;
    const all = [...open.values(), ...commits.sends.values()];
    const below = all.filter(({ bodyOffset }) => bodyOffset < trimOffset);
    for (const message of takeStep(below, RELOCATIONS_PER_TICK)) this.#relocate(message);
    if (below.length > 0) return;
    this.#trimOffset = null;
    // A message that an uncommitted record closed may need its body again.
    this.#context.write([], (error) => {
      if (error === null) this.#log.proposeLogStart(trimOffset);
    });
  }

  #load(offset: Offset): void {
    this.#recent.clear();
    const batch = this.#log.read(offset, 1);
    for (const record of batch === null ? [] : iterateRecords(batch, 0)) {
      if (record.value !== null) this.#recent.set(record.offset, copyBytes(record.value));
    }
  }

  /** Each body is a batch of its own, so that reading it reads nothing else. */
  #relocate(message: StoredBody): void {
    const body = this.read(message);
    if (body === null) return;
    this.#relocating.set(message, message.bodyOffset);
    const bodyOffset = this.#log.logEndOffset;
    this.#context.write(
      [{ kind: 'relocate', serial: message.serial, bodyOffset, body }],
      (error) => {
        if (error === null) this.#relocating.delete(message);
      },
    );
  }
}

/** The first messages, as many as one step may read. */
export function takeStep<Message extends StoredBody>(
  messages: Iterable<Message>,
  countMax: number,
  isWanted: (message: Message) => boolean = () => true,
): Message[] {
  const taken: Message[] = [];
  let bytes = 0;
  for (const message of messages) {
    if (taken.length >= countMax || bytes >= STEP_BYTES_MAX) break;
    if (!isWanted(message)) continue;
    taken.push(message);
    bytes += message.bodyBytes;
  }
  return taken;
}
