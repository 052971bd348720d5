/** A small OpenWire client on the broker's own codec. test/conformance/activemq runs real ones. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { parseAddress } from '../../support/kafka-client.js';
import { InputBuffer } from '#src/frontend/input-buffer.js';
import { toBody, toContent } from '#src/frontend/openwire/body-mapping.js';
import { DataOutput } from '#src/frontend/openwire/codec/data-output.js';
import { decodeFrame, writeFrame } from '#src/frontend/openwire/codec/marshal.js';
import { decodeMap, encodeMap } from '#src/frontend/openwire/codec/primitives.js';
import {
  ACK_TYPES,
  type Draft,
  type Kind,
  type KindOf,
  type Structure,
  type WireMessage,
} from '#src/frontend/openwire/codec/structures.js';
import { waitFor } from '../../support/wait-for.js';

export type Destination = Draft<KindOf<'destination'>>;
type Fields<K extends Kind> = Omit<Draft<K>, 'kind'>;
type SendOptions = Omit<Fields<'Message'>, 'properties'> & {
  readonly properties?: Readonly<Record<string, string>>;
};
type Options = {
  readonly tls?: ConnectionOptions;
  readonly version?: number;
  readonly inactivityMs?: number;
};

export type Delivery = {
  readonly message: WireMessage;
  readonly body: Buffer;
  readonly text: string;
  readonly properties: Record<string, string>;
};

type Outgoing = Draft<'TextMessage' | 'BytesMessage'> & {
  readonly producerId: Draft<'ProducerId'>;
};
type RawConsumer = {
  readonly consumerId: Draft<'ConsumerId'>;
  dispatch(): Promise<Structure<'MessageDispatch'>>;
  next(): Promise<Delivery>;
  /** Acknowledges consecutive deliveries. */
  ack(range: readonly Delivery[], ack?: Fields<'MessageAck'>): Promise<void>;
  close(lastSeen?: Delivery): Promise<void>;
};

export const queue = (name: string): Destination => ({ kind: 'Queue', name });
export const topic = (name: string): Destination => ({ kind: 'Topic', name });

export function frameOf(command: Draft): Buffer {
  const output = new DataOutput();
  writeFrame(output, command);
  return output.written();
}

export class RawClient {
  readonly id = `ID:${randomUUID()}`;
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  /** What has arrived and not been taken. */
  readonly inbox: Structure[] = [];
  #count = 0;

  /** Rejects with the class and message of the broker's exception. */
  static async connect(address: string, info: Fields<'ConnectionInfo'> = {}, options?: Options) {
    const client = new RawClient(address, options);
    const connectionId = { kind: 'ConnectionId', value: client.id } as const;
    await client.call({ kind: 'ConnectionInfo', connectionId, ...info });
    return client;
  }

  constructor(address: string, { tls, version = 12, inactivityMs = 0 }: Options = {}) {
    const { host, port } = parseAddress(address);
    const input = new InputBuffer();
    this.socket = tls === undefined ? connect({ host, port }) : connectTls({ host, port, ...tls });
    this.socket.setNoDelay().on('error', () => undefined);
    this.closed = new Promise((resolve) => this.socket.once('close', resolve));
    this.socket.on('data', (chunk: Buffer) => {
      input.push(chunk);
      while (input.length >= 4) {
        const frame = input.take(4 + input.peek().readInt32BE());
        if (frame === null) break;
        this.inbox.push(decodeFrame(frame.subarray(4)));
      }
    });
    const inactivity = { type: 'long', value: BigInt(inactivityMs) } as const;
    const properties = encodeMap(new Map([['MaxInactivityDuration', inactivity]]));
    if (version > 0) this.write({ kind: 'WireFormatInfo', version, properties });
  }

  write(command: Draft): void {
    this.socket.write(frameOf(command));
  }

  /** Rejects with the class and message of the broker's exception. */
  async call(command: Draft): Promise<void> {
    const commandId = ++this.#count;
    this.write({ ...command, commandId, isResponseRequired: true } as Draft);
    const kinds = ['Response', 'ExceptionResponse'] as const;
    const response = await this.take(kinds, ({ correlationId }) => correlationId === commandId);
    if (response.kind === 'Response') return;
    throw new Error(`${response.exception?.className}: ${response.exception?.message}`);
  }

  async take<K extends Kind>(
    kinds: readonly K[],
    matches: (command: Structure<K>) => boolean = () => true,
  ): Promise<Structure<K>> {
    const isWanted = (each: Structure) =>
      kinds.includes(each.kind as K) && matches(each as Structure<K>);
    const found = () => {
      const index = this.inbox.findIndex(isWanted);
      return index >= 0 && this.inbox.splice(index, 1);
    };
    const [command] = await waitFor(kinds.join(' or '), found, { everyMs: 2, timeoutMs: 30_000 });
    return command as Structure<K>;
  }

  /** The text of the next ConnectionError. */
  async error(): Promise<string> {
    const { exception } = await this.take(['ConnectionError']);
    return `${exception?.className}: ${exception?.message}`;
  }

  /** A string is a text message, and a buffer a bytes message. */
  message(destination: Destination, body: string | Buffer, options: SendOptions = {}): Outgoing {
    const producerId = { kind: 'ProducerId', connectionId: this.id, sessionId: 1 } as const;
    const properties = Object.entries(options.properties ?? {}).map(
      ([name, value]) => [name, { type: 'string', value }] as const,
    );
    const isText = typeof body === 'string';
    return {
      kind: isText ? 'TextMessage' : 'BytesMessage',
      destination,
      messageId: { kind: 'MessageId', producerId, producerSequence: ++this.#count },
      isPersistent: true,
      priority: 4,
      content: isText ? toContent('text', Buffer.from(body), new Map()) : body,
      ...options,
      producerId,
      properties: properties.length === 0 ? null : encodeMap(new Map(properties)),
    };
  }

  send(destination: Destination, body: string | Buffer, options?: SendOptions): Promise<void> {
    return this.call(this.message(destination, body, options));
  }

  async consume(destination: Destination, info: Fields<'ConsumerInfo'> = {}): Promise<RawConsumer> {
    const value = ++this.#count;
    const consumerId = { kind: 'ConsumerId', connectionId: this.id, sessionId: 1, value } as const;
    await this.call({ kind: 'ConsumerInfo', consumerId, destination, prefetch: 100, ...info });
    const dispatch = () => this.take(['MessageDispatch'], (md) => md.consumerId?.value === value);
    return {
      consumerId,
      dispatch,
      next: async () => deliveryOf((await dispatch()).message as WireMessage),
      ack: (range, ack = {}) =>
        this.call({
          kind: 'MessageAck',
          consumerId,
          destination,
          ackType: ACK_TYPES.standard,
          firstMessageId: range[0]?.message.messageId ?? null,
          lastMessageId: range.at(-1)?.message.messageId ?? null,
          messageCount: range.length,
          ...ack,
        }),
      close: (lastSeen) =>
        this.call({
          kind: 'RemoveInfo',
          objectId: consumerId,
          lastDeliveredSequenceId: lastSeen?.message.messageId?.brokerSequence ?? -1,
        }),
    };
  }

  async close(): Promise<void> {
    if (this.socket.destroyed) return;
    await once(this.socket.end(), 'close');
  }
}

function deliveryOf(message: WireMessage): Delivery {
  const { kind, content } = message;
  const plain = kind === 'TextMessage' && content ? toBody('text', content, new Map()) : content;
  const body = plain ?? Buffer.alloc(0);
  const typed = message.properties === null ? [] : [...decodeMap(message.properties)];
  const properties = Object.fromEntries(typed.map(([name, { value }]) => [name, String(value)]));
  return { message, body, text: body.toString(), properties };
}

/** The message of the error that a call rejects with. */
export function refusal(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'accepted',
    (error: Error) => error.message,
  );
}
