/** The queue names of RabbitMQ's direct reply-to. Pure. */

const PREFIX = 'amq.rabbitmq.reply-to.';

export function replyQueueOf(address: string): string {
  return PREFIX + address;
}

export function isReplyQueue(name: string): boolean {
  return name.startsWith(PREFIX);
}

export function replyAddressOf(queue: string): string {
  return queue.slice(PREFIX.length);
}
