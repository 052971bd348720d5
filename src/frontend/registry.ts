/**
 * The protocols that a broker serves. To add one, create its folder, register it here, and name it
 * in config/protocols.ts.
 */
import type { FrontEnd } from './front-end.js';

export const FRONT_ENDS: readonly FrontEnd[] = [
  {
    protocol: 'kafka',
    // The CLI needs this port during an upgrade, when the running version's files are already gone.
    isPreloaded: true,
    loadShard: async () => (await import('./kafka/kafka-front-end.js')).KafkaFrontEnd,
  },
  {
    protocol: 'http',
    // The fast path keeps working during an upgrade. Fastify loads on the first request for it.
    isPreloaded: true,
    loadShard: async () =>
      (await import('./http/fast-path/fast-path-listener.js')).FastPathListener,
    loadMain: async () => (await import('./http/http-listener.js')).HttpListener,
  },
  {
    protocol: 'nsq',
    negotiatesTls: true,
    loadShard: async () => (await import('./nsq/nsq-front-end.js')).NsqFrontEnd,
  },
  {
    protocol: 'nsqHttp',
    loadShard: async () => (await import('./http/handoff.js')).Handoff,
    loadMain: async () => (await import('./nsq/http/listeners.js')).NsqdListener,
  },
  {
    protocol: 'nsqLookup',
    loadShard: async () => (await import('./http/handoff.js')).Handoff,
    loadMain: async () => (await import('./nsq/http/listeners.js')).LookupListener,
  },
  {
    protocol: 'amqp',
    loadShard: async () => (await import('./amqp/amqp-front-end.js')).AmqpFrontEnd,
  },
  {
    protocol: 'amqpHttp',
    loadShard: async () => (await import('./http/handoff.js')).Handoff,
    loadMain: async () => (await import('./amqp/http/listener.js')).ManagementListener,
  },
  {
    protocol: 'rocketmq',
    loadShard: async () => (await import('./rocketmq/rocketmq-front-end.js')).RocketMqFrontEnd,
  },
  {
    protocol: 'openwire',
    loadShard: async () => (await import('./openwire/openwire-front-end.js')).OpenWireFrontEnd,
  },
  {
    protocol: 'stomp',
    loadShard: async () => (await import('./stomp/stomp-front-end.js')).StompFrontEnd,
  },
  {
    protocol: 'mqtt',
    loadShard: async () => (await import('./mqtt/mqtt-front-end.js')).MqttFrontEnd,
  },
];
