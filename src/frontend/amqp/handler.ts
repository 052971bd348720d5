/** What a method handler sees of its channel and connection. Shard thread. */
import type { Args, MethodName } from '../../protocol/amqp/methods.js';
import type { Properties } from '../../protocol/amqp/properties.js';
import type { ShardService } from '../../service/service.js';

/** The bytes are never overwritten, but they keep a larger input buffer in memory. */
export type Content = {
  readonly properties: Properties;
  readonly rawProperties: Buffer;
  readonly body: Buffer;
};

/**
 * Later commands of the channel wait for a returned promise. An error closes the channel, or the
 * connection if it is hard. Only basic.publish has content.
 */
export type Handler<N extends MethodName> = (
  channel: Channel,
  args: Args<N>,
  content: Content,
) => Promise<void> | void;

export type Handlers = { readonly [N in MethodName]?: Handler<N> };

/** State that handlers keep for a channel or connection. */
export type Part = {
  /** Before an orderly close, waits for the work in flight. Sending still works. */
  drain?(): Promise<void> | undefined;
  /** Called once, while no handler runs. The close-ok waits for it. Channels close first. */
  close(): Promise<void> | void;
  /** {@link Connection.isCongested} has become false. */
  onDrained?(): void;
};

export type Channel = {
  readonly id: number;
  readonly connection: Connection;
  readonly service: ShardService;
  readonly vhost: string;
  /** Once false, nothing more is sent. */
  readonly isOpen: boolean;
  /** The queue that an empty name stands for. Empty before the first declaration. */
  lastQueue: string;
  /** Creates the part on first use. */
  part<P extends Part>(kind: new (channel: Channel) => P): P;
  findPart<P extends Part>(kind: new (channel: Channel) => P): P | undefined;
  send<N extends MethodName>(name: N, args: Args<N>): void;
  /** Like `send`, but after the reply to the command that is running. */
  notify<N extends MethodName>(name: N, args: Args<N>): void;
  /** The bytes are read only during the call. */
  sendContent<N extends MethodName>(
    name: N,
    args: Args<N>,
    rawProperties: Uint8Array,
    body: Uint8Array,
  ): void;
  /** For callbacks: has the effect of an error thrown by the method's handler. */
  fail(error: unknown, method?: MethodName): void;
};

export type Connection = {
  /** Unique on this shard until the node restarts. */
  readonly id: number;
  /** `CLIENT -> SERVER`, both as `host:port`. */
  readonly name: string;
  readonly user: string;
  /** The name of the client library. */
  readonly clientProduct: string | undefined;
  readonly frameMax: number;
  readonly vhost: string;
  readonly service: ShardService;
  readonly isOpen: boolean;
  /** The client reads too slowly. Deliveries must pause until {@link Part.onDrained}. */
  readonly isCongested: boolean;
  hasCapability(name: string): boolean;
  /** Creates the part on first use. */
  part<P extends Part>(kind: new (connection: Connection) => P): P;
  /** Closes the connection, even for a soft error. */
  fail(error: unknown): void;
  /** Counts a message that is being stored. Too many of them hold back further publishes. */
  hold(bytes: number): void;
  release(bytes: number): void;
  /** The connection is blocked while one of its publishes waits for disk space. */
  beginSpaceWait(): void;
  endSpaceWait(): void;
};
