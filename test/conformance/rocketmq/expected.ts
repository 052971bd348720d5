/** What the scenarios of `java/` note, with either client and on either broker. */

export type Transcripts = Readonly<Record<string, readonly string[]>>;

const POISON = 'poison tag key eu same id';
const FOUND = 'TOPIC [tag] [key] 0 1';

export const EXPECTED: Transcripts = {
  'first-send': ['route before: error 17', 'send: SEND_OK', 'queues: 4 4', 'received: [first]'],
  'send-modes': ['sync: SEND_OK 0', 'async: SEND_OK 1', 'received: [sync, async, one-way]'],
  batch: [
    'send: SEND_OK 1',
    'received: 1 a tag-a key-a',
    'received: 2 b tag-b key-b',
    'received: 3 c tag-c key-c',
    'same ids: true',
    'by id: [a, b, c]',
  ],
  'queue-selector': ['received: [0/0 m0, 0/1 m3, 1/0 m1, 1/1 m4, 2/0 m2, 2/1 m5]'],
  'message-fields': [
    'same body: true',
    'topic, tag, keys, flag: TOPIC 订单 k1 k2 -7',
    'properties: <b>"é" \\ 😀</b> a=b;c',
    'same id: true',
    'born, then stored: true',
    'hosts: 127.0.0.1 127.0.0.1',
    'reconsumed: 0',
  ],
  'offset-id': ['same offset: true', 'same address: false', 'by id: a'],
  compression: ['LZ4: true', 'ZSTD: true', 'ZLIB: true'],
  'large-body': ['send: SEND_OK', 'same body: true'],
  'request-reply': ['sync: PING', 'async: PONG'],
  'unknown-request': ['response: 3'],

  'delay-levels': ['first: [level 1, level 2, level 3]', 'early: 0', 'kept: TOPIC tag key true'],
  'exact-times': ['received: [after ms, after s, at, past]', 'early: 0'],
  transactions: [
    'rollback: SEND_OK ROLLBACK_MESSAGE',
    'undecided: SEND_OK UNKNOW',
    'commit: SEND_OK COMMIT_MESSAGE',
    'kept: TOPIC tag key 0',
    'received: [commit, end]',
  ],
  'check-back': [
    'checked: [commit TOPIC tag key, rollback TOPIC tag key]',
    'received: [commit, end]',
  ],

  clustering: ['first: [a0, a1]', 'second: [a2, a3]', 'queues after the second left: [0, 1, 2, 3]'],
  broadcasting: ['received: [m0, m1]', 'received: [m0, m1]'],
  resume: ['before: [a, b]', 'after: [c]'],
  'from-last': ['received: [earlier, later]'],
  'from-timestamp': ['received: [earlier, later]'],
  orderly: [0, 1, 2, 3].map((id) => `queue ${id}: [a, b, b, c]`),
  'queue-locks': [
    'renew: true',
    'held by another: false',
    'another queue: true',
    'after an unlock by another: false',
    'after an unlock by the holder: true',
  ],
  'push-by-tag': ['received: [Aa., c.]'],
  'push-by-sql': ['received: [m3, m5]'],
  'invalid-sql': ['start: error 23'],

  'lite-pull': ['polled: [a, b, c]'],
  'lite-pull-seek': ['polled: [a, b, c, d]', 'from a time: [c, d]', 'from the start: [a, b, c, d]'],
  'pull-statuses': [
    'two: FOUND [a, b], next 2 of 0..3',
    'by tag: FOUND [c], next 3 of 0..3',
    'no match: NO_MATCHED_MSG [], next 3 of 0..3',
    'at the end: NO_NEW_MSG [], next 3 of 0..3',
    'past the end: OFFSET_ILLEGAL [], next 3 of 0..3',
    'empty queue: NO_NEW_MSG [], next 0 of 0..0',
  ],
  'sql-expressions': [
    'n BETWEEN 1 AND 2: [1, 2]',
    'n NOT BETWEEN 1 AND 2: [0, 3]',
    "n >= 2 OR region = 'eu': [0, 2, 3]",
    "region IN ('us', 'it''s'): [1, 2]",
    'region IS NULL: [3]',
    "region <> 'eu': [1, 2]",
    "NOT (region = 'eu'): [1, 2]",
    'price > 1.5 AND TAGS IS NOT NULL: [2]',
    'urgent = TRUE: [1]',
    'missing = 1: []',
  ],

  'retry-ladder': [
    ...[0, 1, 2].map((attempt) => `attempt ${attempt}: TOPIC ${POISON}`),
    `dead letter: %DLQ%GROUP ${POISON} 3 TOPIC`,
    'waited: true true',
  ],
  reject: [`dead letter: %DLQ%GROUP ${POISON} 1 TOPIC`],
  'orderly-dead-letter': [
    'attempts: [poison, poison, next]',
    'dead letter: %DLQ%GROUP poison TOPIC',
  ],

  'query-by-key': [
    'one: [a]',
    'shared: [a, b]',
    'limited: 1',
    'unknown: error 208',
    'out of range: error 208',
  ],
  'query-by-id': ["broker's id: TOPIC 1/1 b tag key", "client's id: TOPIC 1/1 b tag key"],
  'query-by-time': [
    'range: 0 3',
    'before, between, after: 0 2 3',
    'empty queue: 0',
    'earliest store time: true',
  ],

  'mqadmin-cluster': ['clusterList: [BROKER 0, BROKER slave, BROKER slave]'],
  'mqadmin-topics': [
    'updateTopic: [create topic success.]',
    'topicList: true',
    'topicStatus: [0 0 2, 1 0 0]',
    'topicRoute: ["cluster":"DefaultCluster", "perm":6, "readQueueNums":3, "writeQueueNums":3]',
    'deleteTopic: [delete topic [TOPIC] from cluster [DefaultCluster] success., ' +
      'delete topic [TOPIC] from NameServer success.]',
  ],
  'mqadmin-groups': [
    'clients: 1',
    'subscription: true',
    'settings: [CONSUME_PASSIVELY, CLUSTERING, CONSUME_FROM_FIRST_OFFSET]',
    'consumerProgress: [0 3 2 1]',
    'offline: error 206',
  ],
  'mqadmin-reset-online': ['resetOffsetByTime: [0 1]', 'received: [a, b, c, b, c]'],
  'mqadmin-reset-offline': ['resetOffsetByTime: [0 1]', 'received: [b, c]'],
  'mqadmin-queries': [
    'queryMsgByKey: [0 1]',
    `queryMsgById: ${FOUND}`,
    `queryMsgByOffset: ${FOUND}`,
    `queryMsgByUniqueKey: ${FOUND}`,
  ],
};

/** Where RocketMQ differs. docs/compatibility.md must name each of these scenarios. */
export const ON_ROCKETMQ: Transcripts = {
  'offset-id': ['same offset: true', 'same address: true', 'by id: a'],
  'mqadmin-cluster': ['clusterList: [BROKER 0]'],
};
