/** Transactional messages are half messages of the producer's group. */
import { randomInt } from 'node:crypto';
import { LograftError } from '../../../base/errors.js';
import type { Decision } from '../../../delivery/half/half-calls.js';
import { HalfMessageError } from '../../../service/half/half-types.js';
import type { Call } from '../call.js';
import { halfIdOf } from '../check-backs.js';
import type { Content } from '../codec/command.js';
import { integer, invalid, text } from '../codec/fields.js';
import type { Message } from '../codec/message.js';
import { type BrokerOffset, OFFSET_MODULUS } from '../codec/message-id.js';
import { numberIn } from '../publish.js';
import { recordOf } from '../record-mapping.js';
import type { Queue } from '../topics.js';

const UNDECIDED = 0;
const DECISIONS: Readonly<Record<number, Decision>> = { 8: 'committed', 12: 'rolled-back' };

export async function prepare(
  { service, client }: Call,
  group: string,
  { topic, partition }: Queue,
  message: Message,
): Promise<BrokerOffset> {
  // Not the client's id, which repeats when an application sends a message object again.
  const offset = randomInt(OFFSET_MODULUS);
  const immunityMs = numberIn(message.properties, 'CHECK_IMMUNITY_TIME_IN_SECONDS') * 1_000;
  const policy = { checkAfterMs: immunityMs > 0 ? immunityMs : undefined };
  const half = { topic, partition, record: recordOf(message, 0), policy };
  try {
    await service.halfMessages.prepare({ group, id: halfIdOf(offset) }, half);
  } catch (error) {
    const isTransient = error instanceof HalfMessageError && /full|conflict/.test(error.reason);
    throw isTransient ? new LograftError('TIMED_OUT', error.message) : error;
  }
  // Its first heartbeat may be 30 s away.
  client.setProducer(group, true);
  return { partitionNumber: 0, offset };
}

export async function endTransaction(call: Call): Promise<Content> {
  const type = integer(call, 'commitOrRollback');
  if (type === UNDECIDED) return {};
  const decision = DECISIONS[type];
  if (decision === undefined) throw invalid('commitOrRollback must be 0, 8 or 12');
  const id = halfIdOf(integer(call, 'commitLogOffset'));
  const ref = { group: text(call, 'producerGroup'), id };
  const { state } = await call.service.halfMessages.decide(ref, decision);
  if (state === decision) return {};
  throw invalid(`the transaction is already ${state}`);
}
