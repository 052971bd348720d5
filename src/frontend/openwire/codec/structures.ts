/**
 * OpenWire's data structures as a table: each has a type code and its fields in wire order. Those
 * that clients exchange with a broker are the same in versions 10 to 12.
 */

export const VERSION = 12;
export const VERSION_MIN = 10;
export const MAGIC = Buffer.from('ActiveMQ');

const COMMAND = { commandId: 'int', isResponseRequired: 'boolean' } as const;
const DESTINATION = { name: 'string' } as const;
const MESSAGE = {
  ...COMMAND,
  producerId: 'producerId',
  destination: 'destination',
  transactionId: 'transactionId',
  originalDestination: 'destination',
  messageId: 'messageId',
  originalTransactionId: 'transactionId',
  groupId: 'string',
  groupSequence: 'int',
  correlationId: 'string',
  isPersistent: 'boolean',
  expiration: 'long',
  priority: 'byte',
  replyTo: 'destination',
  timestamp: 'long',
  type: 'string',
  content: 'bytes',
  properties: 'bytes',
  dataStructure: 'any',
  targetConsumerId: 'consumerId',
  isCompressed: 'boolean',
  redeliveryCounter: 'int',
  brokerPath: 'array',
  arrival: 'long',
  userId: 'string',
  isReceivedByBridge: 'boolean',
  isDroppable: 'boolean',
  cluster: 'array',
  brokerInTime: 'long',
  brokerOutTime: 'long',
  isFirstOfGroup: 'boolean',
} as const;

export const STRUCTURES = {
  WireFormatInfo: [1, { magic: 'magic', version: 'int', properties: 'bytes' }],
  BrokerInfo: [
    2,
    {
      ...COMMAND,
      brokerId: 'any',
      brokerUrl: 'string',
      peers: 'array',
      brokerName: 'string',
      isSlave: 'boolean',
      isMaster: 'boolean',
      isFaultTolerantConfiguration: 'boolean',
      isDuplex: 'boolean',
      isNetworkConnection: 'boolean',
      connectionNumber: 'long',
      uploadUrl: 'string',
      networkProperties: 'string',
    },
  ],
  ConnectionInfo: [
    3,
    {
      ...COMMAND,
      connectionId: 'connectionId',
      clientId: 'string',
      password: 'string',
      userName: 'string',
      brokerPath: 'array',
      isBrokerMasterConnector: 'boolean',
      isManageable: 'boolean',
      isClientMaster: 'boolean',
      isFaultTolerant: 'boolean',
      isFailoverReconnect: 'boolean',
      clientIp: 'string',
    },
  ],
  SessionInfo: [4, { ...COMMAND, sessionId: 'any' }],
  ConsumerInfo: [
    5,
    {
      ...COMMAND,
      consumerId: 'consumerId',
      isBrowser: 'boolean',
      destination: 'destination',
      prefetch: 'int',
      pendingMessageLimit: 'int',
      isDispatchAsync: 'boolean',
      selector: 'string',
      clientId: 'string',
      subscriptionName: 'string',
      isNoLocal: 'boolean',
      isExclusive: 'boolean',
      isRetroactive: 'boolean',
      priority: 'byte',
      brokerPath: 'array',
      additionalPredicate: 'any',
      isNetworkSubscription: 'boolean',
      isOptimizedAcknowledge: 'boolean',
      hasNoRangeAcks: 'boolean',
      networkConsumerPath: 'array',
    },
  ],
  ProducerInfo: [
    6,
    {
      ...COMMAND,
      producerId: 'producerId',
      destination: 'destination',
      brokerPath: 'array',
      isDispatchAsync: 'boolean',
      windowSize: 'int',
    },
  ],
  TransactionInfo: [
    7,
    { ...COMMAND, connectionId: 'connectionId', transactionId: 'transactionId', operation: 'byte' },
  ],
  DestinationInfo: [
    8,
    {
      ...COMMAND,
      connectionId: 'connectionId',
      destination: 'destination',
      operation: 'byte',
      timeout: 'long',
      brokerPath: 'array',
    },
  ],
  RemoveSubscriptionInfo: [
    9,
    { ...COMMAND, connectionId: 'connectionId', subscriptionName: 'string', clientId: 'string' },
  ],
  KeepAliveInfo: [10, COMMAND],
  ShutdownInfo: [11, COMMAND],
  RemoveInfo: [12, { ...COMMAND, objectId: 'any', lastDeliveredSequenceId: 'long' }],
  FlushCommand: [15, COMMAND],
  ConnectionError: [16, { ...COMMAND, exception: 'throwable', connectionId: 'connectionId' }],
  ConsumerControl: [
    17,
    {
      ...COMMAND,
      destination: 'destination',
      isClose: 'boolean',
      consumerId: 'consumerId',
      prefetch: 'int',
      isFlush: 'boolean',
      isStart: 'boolean',
      isStop: 'boolean',
    },
  ],
  ConnectionControl: [
    18,
    {
      ...COMMAND,
      isClose: 'boolean',
      isExit: 'boolean',
      isFaultTolerant: 'boolean',
      isResume: 'boolean',
      isSuspend: 'boolean',
      connectedBrokers: 'string',
      reconnectTo: 'string',
      isRebalance: 'boolean',
      token: 'bytes',
    },
  ],
  ProducerAck: [19, { ...COMMAND, producerId: 'producerId', size: 'int' }],
  MessagePull: [
    20,
    {
      ...COMMAND,
      consumerId: 'consumerId',
      destination: 'destination',
      timeout: 'long',
      correlationId: 'string',
      messageId: 'messageId',
    },
  ],
  MessageDispatch: [
    21,
    {
      ...COMMAND,
      consumerId: 'consumerId',
      destination: 'destination',
      message: 'message',
      redeliveryCounter: 'int',
    },
  ],
  MessageAck: [
    22,
    {
      ...COMMAND,
      destination: 'destination',
      transactionId: 'transactionId',
      consumerId: 'consumerId',
      ackType: 'byte',
      firstMessageId: 'messageId',
      lastMessageId: 'messageId',
      messageCount: 'int',
      poisonCause: 'throwable',
    },
  ],
  Message: [23, MESSAGE],
  BytesMessage: [24, MESSAGE],
  MapMessage: [25, MESSAGE],
  ObjectMessage: [26, MESSAGE],
  StreamMessage: [27, MESSAGE],
  TextMessage: [28, MESSAGE],
  BlobMessage: [29, { ...MESSAGE, url: 'string', mimeType: 'string', isDeleted: 'boolean' }],
  Response: [30, { ...COMMAND, correlationId: 'int' }],
  ExceptionResponse: [31, { ...COMMAND, correlationId: 'int', exception: 'throwable' }],
  Queue: [100, DESTINATION],
  Topic: [101, DESTINATION],
  TempQueue: [102, DESTINATION],
  TempTopic: [103, DESTINATION],
  MessageId: [
    110,
    { text: 'string', producerId: 'producerId', producerSequence: 'long', brokerSequence: 'long' },
  ],
  LocalTransactionId: [111, { value: 'long', connectionId: 'connectionId' }],
  XaTransactionId: [112, { formatId: 'int', globalId: 'bytes', branchQualifier: 'bytes' }],
  ConnectionId: [120, { value: 'string' }],
  SessionId: [121, { connectionId: 'string', value: 'long' }],
  ConsumerId: [122, { connectionId: 'string', sessionId: 'long', value: 'long' }],
  ProducerId: [123, { connectionId: 'string', value: 'long', sessionId: 'long' }],
  BrokerId: [124, { value: 'string' }],
} as const;

/** The structures that each type of nested field may hold. An `any` field may hold all. */
export const NESTED = {
  destination: ['Queue', 'Topic', 'TempQueue', 'TempTopic'],
  transactionId: ['LocalTransactionId', 'XaTransactionId'],
  messageId: ['MessageId'],
  connectionId: ['ConnectionId'],
  consumerId: ['ConsumerId'],
  producerId: ['ProducerId'],
  message: [
    'Message',
    'BytesMessage',
    'MapMessage',
    'ObjectMessage',
    'StreamMessage',
    'TextMessage',
    'BlobMessage',
  ],
} as const;

export const ACK_TYPES = {
  delivered: 0,
  poison: 1,
  standard: 2,
  redelivered: 3,
  individual: 4,
  unmatched: 5,
  expired: 6,
} as const;
/** The others belong to XA. */
export const TRANSACTION_OPERATIONS = { begin: 0, commit: 2, rollback: 4 } as const;
export const DESTINATION_OPERATIONS = { added: 0, removed: 1 } as const;

export type Kind = keyof typeof STRUCTURES;
export type KindOf<T extends keyof typeof NESTED> = (typeof NESTED)[T][number];
export type FieldType = keyof Scalars | keyof typeof NESTED | 'any' | 'array';

/** A Java exception. The broker never loads or instantiates its class. */
export type Throwable = { readonly className: string | null; readonly message: string | null };

type Scalars = {
  boolean: boolean;
  byte: number;
  int: number;
  long: number;
  magic: Buffer;
  string: string | null;
  bytes: Buffer | null;
  throwable: Throwable | null;
};
type Fields<K extends Kind> = (typeof STRUCTURES)[K][1];

/** As decoded. Byte fields are views of the frame. */
export type Structure<K extends Kind = Kind> = K extends Kind
  ? { readonly kind: K } & { readonly [F in keyof Fields<K>]: Decoded<Fields<K>[F]> }
  : never;
type Decoded<T> = T extends keyof Scalars
  ? Scalars[T]
  : T extends keyof typeof NESTED
    ? Structure<KindOf<T>> | null
    : (T extends 'array' ? readonly (Structure | null)[] : Structure) | null;

/** For encoding. A missing field is null, 0 or false. */
export type Draft<K extends Kind = Kind> = K extends Kind
  ? { readonly kind: K } & { readonly [F in keyof Fields<K>]?: Drafted<Fields<K>[F]> }
  : never;
type Drafted<T> = T extends keyof Scalars
  ? Scalars[T]
  : T extends keyof typeof NESTED
    ? Draft<KindOf<T>> | null
    : (T extends 'array' ? readonly (Draft | null)[] : Draft) | null;

export type WireMessage = Structure<KindOf<'message'>>;
/** What a response needs to know of its request. */
export type Request = { readonly commandId: number; readonly isResponseRequired: boolean };

/** Identifies a consumer or producer within its connection. */
export function keyOf({ sessionId, value }: Structure<'ConsumerId' | 'ProducerId'>): string {
  return `${sessionId}:${value}`;
}
