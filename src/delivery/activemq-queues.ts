/** What the queues and subscriptions that ActiveMQ's protocols create have in common. Pure. */

export const DEAD_LETTER_QUEUE = 'ActiveMQ.DLQ';

/** Marks such a queue among the declarations of AMQP's default virtual host. */
export const ACTIVEMQ_ARGUMENT = 'x-activemq';

/** As in ActiveMQ, the client counts the deliveries and decides when a message is poison. */
export const DEAD_LETTER_CONFIGS = {
  'dead.letter.topic': DEAD_LETTER_QUEUE,
  'delivery.limit': '-1',
};

/**
 * A `failover:` client sends its unconfirmed messages again once it has reconnected. The cost of
 * each message grows with the window, so it covers only a prompt reconnect.
 */
export const RESEND_CONFIGS = { 'deduplication.window.ms': '10000' };
