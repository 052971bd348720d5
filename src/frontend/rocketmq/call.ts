/** What a request handler receives. */
import type { NodeId } from '../../base/units.js';
import type { ShardService } from '../../service/service.js';
import type { Command, Content } from './codec/command.js';
import type { Consumers } from './consumers.js';
import type { ReplyInbox } from './reply-inbox.js';
import type { RouteHold } from './route-hold.js';

/** The state of the connection that made the request. */
export type Client = {
  readonly host: Buffer;
  /** This node, as message ids name it. */
  readonly storeHost: Buffer;
  readonly consumers: Consumers;
  readonly replies: ReplyInbox;
  readonly routeHold: RouteHold;
  /** The nodes that take over from this one, best first. Empty unless it is draining. */
  readonly successors: readonly NodeId[];
  /** Aborted when the connection closes or the node stops. */
  readonly signal: AbortSignal;
  /** Runs a read that fills a large response, when the socket has space for it. */
  whenWritable<T>(read: () => Promise<T>): Promise<T>;
  /** Starts or stops sending it the checks of a producer group. */
  setProducer(group: string, isMember: boolean): void;
};

export type Call = Command & {
  /** Acts as the user that signed this request. */
  readonly service: ShardService;
  readonly client: Client;
};

export type Handler = (call: Call) => Content | Promise<Content>;
