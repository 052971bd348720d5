/**
 * A token names one call of `service.atomic.commit`, with all its retries. It is also the consumer
 * id to which a dispatcher transfers the leases of prepared acks, so this is a disk format. Pure.
 *
 *     commit:PARTITION:UUID     PARTITION is that of its coordinator
 */

const PREFIX = 'commit:';

export function formatToken(coordinator: number, uuid: string): string {
  return `${PREFIX}${coordinator}:${uuid}`;
}

export function isToken(consumerId: string): boolean {
  return consumerId.startsWith(PREFIX);
}

export function coordinatorOf(token: string): number {
  return Number.parseInt(token.slice(PREFIX.length), 10);
}
