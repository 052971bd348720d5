/** What each Java scenario observes. A `*` marks a redelivered message. */

export type Transcripts = Readonly<Record<string, readonly string[]>>;

const BODIES = [
  ...Array<string>(4).fill('text: true'),
  'bytes: [0, -1, 2]',
  'map and stream: true',
  'nested: {list=[1, c]}',
  'object: [1, two]',
  'empty: ActiveMQMessage',
];
const BATCHED = [
  'topic: [a, b, c, d, e, f, g, h, i, j]',
  'queue: [a, b, c, d, e, f, g]',
  'rest: [h, i, j]',
];
const DEAD_LETTER = ['dead letter: a', 'origin: true', 'cause: true'];

export const EXPECTED: Transcripts = {
  bodies: BODIES,
  compressed: BODIES,
  headers: ['id and times: true', 'others: true', 'properties: true'],
  'emoji-property': ['intact: true'],
  'producer-window': ['in order: true'],
  'client-ack': [
    'beyond the prefetch: [a, b, c, d, e, f]',
    'next: [h]',
    'recovered: [h*]',
    'rest: [h*, i, j]',
  ],
  'individual-ack': ['rest: [a*, c*, d]'],
  'optimized-ack': BATCHED,
  'dups-ok': BATCHED,
  transacted: ['uncommitted: [c]', 'published: [attempt 2]', 'moved: [a*, b*]', 'rest: [c*]'],
  poison: ['deliveries: [1, 2, 3, 4, 5, 6, 7]', ...DEAD_LETTER],
  expiry: ['rest: []', ...DEAD_LETTER],
  'zero-prefetch': ['empty: null null', 'in turn: [a, b, c]'],
  browser: ['browsed: abcdefghij', 'browsed: abcdefghij', 'rest: 10'],
  priority: ['order: [9, 8, 4, 1]'],
  scheduled: ['received: [later, later]', 'delayed: true'],
  groups: ['pairs of group and consumer: 2'],
  exclusive: ['active: [a, b, c, d]', 'standby: [e]'],
  wildcards: ['one word: [2]', 'any words: [1, 2]', 'queues: [2, 2]'],
  'virtual-topic': ['online: [a, b]', 'returning: [a, b]'],
  durable: [
    'kept: [a, b]',
    'second: JMSException',
    'unsubscribe while active: JMSException',
    'unsubscribe: accepted',
    'unsubscribe again: InvalidDestinationException',
  ],
  'no-local': ['received: [a]'],
  'request-reply': ['reply: [pong]', 'reply: [pong]'],
  'client-id': ['taken: InvalidClientIDException', 'free: accepted'],
  'keep-alive': ['after a silence: [a]'],
  'version-10': ['received: [a]'],
  'version-9': [
    'refused: lograft does not support OpenWire version 9: use version 10 to 12 ' +
      '(activemq-client 5.9 or later)',
  ],
  xa: ['recover: XAException'],
  secured: [
    'password: app',
    'denied: JMSSecurityException',
    'certificate: device',
    'denied: JMSSecurityException',
    'wrong password: JMSSecurityException',
  ],
};

/** Where ActiveMQ differs. docs/compatibility.md names each of these. */
export const ON_ACTIVEMQ: Transcripts = {
  'emoji-property': ['intact: false'],
  'version-9': ['received: [a]'],
  xa: ['recover: accepted'],
};

/** It needs lograft's users and ACLs. */
export const LOGRAFT_ONLY = 'secured';
