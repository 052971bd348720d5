/** The request and response codes of RocketMQ's remoting protocol that lograft uses. */

export const REQUEST = {
  SEND: 10,
  PULL: 11,
  QUERY_BY_KEY: 12,
  READ_OFFSET: 14,
  COMMIT_OFFSET: 15,
  UPDATE_TOPIC: 17,
  ALL_TOPIC_CONFIGS: 21,
  RUNTIME_INFO: 28,
  OFFSET_BY_TIME: 29,
  MAX_OFFSET: 30,
  MIN_OFFSET: 31,
  EARLIEST_TIME: 32,
  VIEW_BY_ID: 33,
  HEARTBEAT: 34,
  UNREGISTER: 35,
  SEND_BACK: 36,
  END_TRANSACTION: 37,
  MEMBERS: 38,
  LOCK: 41,
  UNLOCK: 42,
  CHECK_FILTER: 46,
  PUT_KV: 100,
  GET_KV: 101,
  DELETE_KV: 102,
  ROUTE: 105,
  CLUSTER_INFO: 106,
  UPDATE_GROUP: 200,
  ALL_GROUP_CONFIGS: 201,
  TOPIC_STATS: 202,
  CONSUMER_CONNECTIONS: 203,
  ALL_TOPICS: 206,
  DELETE_GROUP: 207,
  CONSUME_STATS: 208,
  DELETE_TOPIC: 215,
  DELETE_ROUTE: 216,
  RESET_OFFSETS: 222,
  CLUSTER_TOPICS: 224,
  GROUPS_OF_TOPIC: 300,
  SYSTEM_TOPICS: 304,
  SEND_V2: 310,
  SEND_BATCH: 320,
  REPLY: 324,
  REPLY_V2: 325,
  TOPIC_CONFIG: 351,
  LITE_PULL: 361,
} as const;

/** Requests that the broker sends to a client. */
export const NOTICE = { CHECK_TRANSACTION: 39, MEMBERS_CHANGED: 40, REPLY: 326 } as const;

export const RESPONSE = {
  SUCCESS: 0,
  SYSTEM_ERROR: 1,
  SYSTEM_BUSY: 2,
  NOT_SUPPORTED: 3,
  MESSAGE_ILLEGAL: 13,
  /** Producers retry it. */
  SERVICE_NOT_AVAILABLE: 14,
  NO_PERMISSION: 16,
  TOPIC_NOT_EXIST: 17,
  PULL_NOT_FOUND: 19,
  PULL_RETRY_IMMEDIATELY: 20,
  PULL_OFFSET_MOVED: 21,
  QUERY_NOT_FOUND: 22,
  SUBSCRIPTION_PARSE_FAILED: 23,
  SUBSCRIPTION_NOT_EXIST: 24,
  SUBSCRIPTION_NOT_LATEST: 25,
  CONSUMER_NOT_ONLINE: 206,
} as const;

/** Becomes the response to its request. The connection stays open. */
export class RemotingError extends Error {
  readonly code: number;

  constructor(name: keyof typeof RESPONSE, message: string) {
    super(message);
    this.code = RESPONSE[name];
  }
}
