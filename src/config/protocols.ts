/** The protocols other than Kafka and HTTP, and their default ports. */

export const QUEUE_PROTOCOLS = [
  // `stride` separates the usual ports of consecutive nodes. `shift` is added to the Kafka port.
  { name: 'nsq', label: 'NSQ', usualPort: 4150, stride: 2, shift: 220 },
  { name: 'nsqHttp', label: 'nsqd HTTP', usualPort: 4151, stride: 2, shift: 230 },
  { name: 'nsqLookup', label: 'nsqlookupd HTTP', usualPort: 4161, stride: 1, shift: 240 },
  { name: 'amqp', label: 'AMQP', usualPort: 5672, stride: 1, shift: 250 },
  { name: 'amqpHttp', label: 'AMQP management', usualPort: 15672, stride: 1, shift: 260 },
  { name: 'rocketmq', label: 'RocketMQ', usualPort: 9876, stride: 1, shift: 270 },
  { name: 'openwire', label: 'OpenWire', usualPort: 61616, stride: 1, shift: 280 },
  { name: 'stomp', label: 'STOMP', usualPort: 61613, stride: 1, shift: 290 },
  { name: 'mqtt', label: 'MQTT', usualPort: 1883, stride: 1, shift: 210 },
] as const;

export type QueueProtocol = (typeof QUEUE_PROTOCOLS)[number];
