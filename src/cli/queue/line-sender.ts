/**
 * Sends input lines in order, one request at a time. A line that is too large is skipped. Any other
 * failure ends the run, and its hint says which lines were acknowledged.
 */
import { withId } from '../../queue-client/message-codec.js';
import type { NewMessage } from '../../queue-client/public-types.js';
import { RequestError } from '../../queue-client/request-error.js';
import { sendMessages } from '../../queue-client/send.js';
import type { Output } from '../output.js';
import type { QueueApi } from './queue-api.js';

const BATCH_MESSAGES_MAX = 1_000;

type Line = {
  readonly number: number;
  readonly message: NewMessage;
  isAcked: boolean;
  isSkipped?: boolean;
};
type SendError = RequestError & { readonly unsent: readonly NewMessage[]; hint?: string };

export class LineSender {
  acked = 0;
  firstSkip: Error | null = null;
  #lineCount = 0;
  readonly #api: QueueApi;
  readonly #queue: string;
  readonly #output: Output;

  constructor(api: QueueApi, queue: string, output: Output) {
    this.#api = api;
    this.#queue = queue;
    this.#output = output;
  }

  get failed(): number {
    return this.#lineCount - this.acked;
  }

  /** Null stands for a line that was too long to read. */
  async send(messages: readonly (NewMessage | null)[]): Promise<void> {
    const lines: Line[] = [];
    for (const message of messages) {
      const number = ++this.#lineCount;
      if (message === null) this.#skip(number, 'it is too long for this command');
      else lines.push({ number, message: withId(message), isAcked: false });
    }
    try {
      for (let at = 0; at < lines.length; at += BATCH_MESSAGES_MAX) {
        await this.#sendBatch(lines.slice(at, at + BATCH_MESSAGES_MAX));
      }
    } catch (error) {
      if (this.acked > 0) (error as SendError).hint = progressText(lines);
      throw error;
    }
  }

  async #sendBatch(lines: readonly Line[]): Promise<void> {
    const messages = lines.map(({ message }) => message);
    const error = await sendMessages(this.#api, this.#queue, messages).then(
      () => null,
      (thrown: SendError) => thrown,
    );
    const unsent = new Set(error?.unsent.map(({ id }) => id));
    for (const line of lines) line.isAcked = !unsent.has(line.message.id);
    const left = lines.filter(({ isAcked }) => !isAcked);
    this.acked += lines.length - left.length;
    if (error === null) return;
    const isTooLarge = error.status === 413;
    if (left.length > 1 && (isTooLarge || error.code === 'QUEUE_FULL')) {
      // A batch is refused whole, although a part of it may fit.
      await this.#sendBatch(left.slice(0, left.length >> 1));
      await this.#sendBatch(left.slice(left.length >> 1));
    } else if (isTooLarge) {
      const line = left[0] as Line;
      line.isSkipped = true;
      this.#skip(line.number, error.message);
    } else throw error;
  }

  #skip(lineNumber: number, reason: string): void {
    this.#output.warn(`skipping line ${lineNumber}, which is too long`);
    this.firstSkip ??= new RequestError('MESSAGE_TOO_LARGE', `line ${lineNumber}: ${reason}`);
  }
}

/** Other partitions may have taken lines after the first that failed. */
function progressText(lines: readonly Line[]): string {
  const rest = lines.slice(lines.findIndex(({ isAcked, isSkipped }) => !isAcked && !isSkipped));
  const later = rest.filter(({ isAcked }) => isAcked).map(({ number }) => number);
  const exceptions = later.length === 0 ? '' : `, except lines ${later.join()}`;
  return `nothing from line ${rest[0]?.number} on was acknowledged${exceptions}`;
}
