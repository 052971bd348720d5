/** A delivered message. Once its front end has written it, only what settles it is kept. */
import { assert } from '../../base/assert.js';
import type { LogRecord } from '../../records/records.js';
import type { Received } from './consumer-types.js';
import type { Destination } from './destination.js';
import type { ReceivedMessage } from './message.js';
import { messageIdOf, messageOf } from './record-mapping.js';
import type { Held, Item } from './source.js';

export class Entry implements Received {
  readonly sequence: number;
  readonly destination: Destination;
  readonly redeliveryCount: number;
  readonly held: Held | null;
  isPrefetched = true;
  #item: Item | null;
  #message: ReceivedMessage | undefined;
  #messageId: string | undefined;

  constructor(sequence: number, item: Item) {
    this.sequence = sequence;
    this.destination = item.destination;
    this.redeliveryCount = item.redeliveryCount;
    this.held = item.held;
    this.#item = item;
  }

  get messageId(): string {
    return this.#messageId ?? this.#message?.id ?? messageIdOf(this.record, this.#content);
  }

  get record(): LogRecord {
    return this.#content.record;
  }

  get message(): ReceivedMessage {
    this.#message ??= messageOf(this.record, this.#content);
    return this.#message;
  }

  dropContent(): void {
    this.#messageId = this.messageId;
    this.#item = null;
    this.#message = undefined;
  }

  get #content(): Item {
    assert(this.#item !== null, 'content is read inside onMessages', { sequence: this.sequence });
    return this.#item;
  }
}
