/**
 * Asks the producers on this shard about their groups' undecided half messages. A group has one
 * long poll, for which its producers take turns.
 */
import { LograftError } from '../../base/errors.js';
import { HALF_MESSAGES_TOPIC } from '../../base/partition-key.js';
import { rocketNameOf } from '../../service/access/rocketmq-names.js';
import type { Check } from '../../service/half/half-types.js';
import type { ShardService } from '../../service/service.js';
import { NOTICE } from './codec/codes.js';
import type { Content, Notify } from './codec/command.js';
import { encodeStored } from './codec/message.js';
import { messageId, OFFSET_MODULUS } from './codec/message-id.js';
import { messageOf } from './record-mapping.js';

const POLL_MS = 10_000;
const PAUSE_MS = 1_000;
const CHECKS_PER_POLL = 64;
const GROUPS_PER_PRODUCER_MAX = 1_000;
const HALF_ID_PREFIX = 'rocketmq-';

export type Producer = {
  readonly service: ShardService;
  readonly storeHost: Buffer;
  readonly isCongested: boolean;
  readonly notify: Notify;
};

type Group = { readonly producers: Set<Producer>; polling?: [Producer, AbortController] };

/** The producer gets the number as the offset in its message id, and returns it to decide. */
export function halfIdOf(number: number): string {
  return HALF_ID_PREFIX + number;
}

export class CheckBacks {
  readonly #groups = new Map<string, Group>();
  readonly #groupsOf = new Map<Producer, Set<string>>();

  add(name: string, producer: Producer): void {
    const names = this.#groupsOf.get(producer) ?? new Set();
    if (names.has(name) || names.size >= GROUPS_PER_PRODUCER_MAX) return;
    this.#groupsOf.set(producer, names.add(name));
    const known = this.#groups.get(name);
    if (known !== undefined) return void known.producers.add(producer);
    const group = { producers: new Set([producer]) };
    this.#groups.set(name, group);
    producer.service.boundary.watch(this.#run(name, group));
  }

  delete(name: string, producer: Producer): void {
    this.#groupsOf.get(producer)?.delete(name);
    const group = this.#groups.get(name);
    if (!group?.producers.delete(producer)) return;
    if (group.polling?.[0] === producer) group.polling[1].abort();
    if (group.producers.size === 0) this.#groups.delete(name);
  }

  deleteAll(producer: Producer): void {
    for (const name of this.#groupsOf.get(producer) ?? []) this.delete(name, producer);
    this.#groupsOf.delete(producer);
  }

  async #run(name: string, group: Group): Promise<void> {
    // A producer that is added again moves to the end, so this loop ends only with the group.
    for (const producer of group.producers) {
      group.producers.delete(producer);
      group.producers.add(producer);
      const abort = new AbortController();
      group.polling = [producer, abort];
      if (await poll(name, producer, abort.signal)) continue;
      await new Promise<void>((resolve) => {
        const cancel = producer.service.clock.wake(PAUSE_MS, resolve);
        abort.signal.addEventListener('abort', () => resolve(cancel()));
      });
    }
  }
}

/** False if it could not poll. */
async function poll(group: string, producer: Producer, signal: AbortSignal): Promise<boolean> {
  const { service } = producer;
  // A poll would create the topic, in a cluster that may never use transactions.
  if (!service.image().topics.has(HALF_MESSAGES_TOPIC) || producer.isCongested) return false;
  if (!service.access.allows('WRITE', 'TRANSACTIONAL_ID', group)) return false;
  try {
    const options = { countMax: CHECKS_PER_POLL, waitMs: POLL_MS, signal };
    for (const check of await service.halfMessages.checks(group, options)) {
      const offset = Number(check.id.slice(HALF_ID_PREFIX.length)) % OFFSET_MODULUS;
      // Other ids were chosen over HTTP, and a RocketMQ client could not return them.
      if (halfIdOf(offset) === check.id) producer.notify(noticeOf(group, check, offset, producer));
    }
    return true;
  } catch (error) {
    if (error instanceof LograftError) return signal.aborted;
    service.boundary.fail(error);
    return false;
  }
}

function noticeOf(group: string, check: Check, offset: number, { storeHost }: Producer): Content {
  const topic = rocketNameOf(check.topic);
  const message = messageOf(check.record);
  const { properties } = message;
  properties.set('TRAN_MSG', 'true').set('PGROUP', group);
  properties.set('TRANSACTION_CHECK_TIMES', String(check.checks));
  const brokerOffset = { partitionNumber: 0, offset };
  const offsetMsgId = messageId(storeHost, brokerOffset);
  const msgId = properties.get('UNIQ_KEY') ?? offsetMsgId;
  const ids = { msgId, transactionId: msgId, offsetMsgId };
  const place = { topic, queueId: 0, queueOffset: 0, brokerOffset, storeHost };
  return {
    code: NOTICE.CHECK_TRANSACTION,
    fields: { topic, tranStateTableOffset: 0, commitLogOffset: offset, ...ids },
    body: encodeStored(message, { ...place, storedAtMs: check.preparedAtMs }),
  };
}
