/** The findings about why a backlog is not consumed. Pure. */
import { groupBy } from '../../base/group-by.js';
import type { Finding } from './backlog-views.js';
import { type Evidence, finding, items, queueCommand, type Rule } from './evidence.js';
import { maxBy, PATIENCE, type Progress, sumOf } from './progress.js';
import type { SubscriptionDetails } from './sample.js';
import { commandLine, counted, perSecond, roughDuration } from './wording.js';

const POISON_ATTEMPTS = 5;
/** A hot partition gets this many times the records of the average other one. */
const HOT_FACTOR = 3;
/** A slow member consumes less than this part of the fastest one's rate. */
const SLOW_MEMBER_SHARE = 0.5;
/** A slow consumer has held a message this long, and this many times as long as others do. */
const SLOW_HOLD_MS = 15_000;
const SLOW_HOLD_FACTOR = 5;

export function consumerFindings(evidence: Evidence): Finding[] {
  const absence = paused(evidence) ?? noConsumers(evidence);
  // Without consumers, the other rules would only repeat it.
  if (absence !== null) return [absence];
  const stall = openTransaction(evidence) ?? stuckMember(evidence) ?? stuckSubscription(evidence);
  const causes = [poisonMessage, slowHolder, slowMember, hotPartition, stateFull];
  const rules = evidence.latest.subscription?.isTimer ? causes : [...causes, pace];
  return [stall, ...rules.map((rule) => rule(evidence))].filter((it) => it !== null);
}

const paused: Rule = ({ reader, latest, backlog }) => {
  if (!latest.subscription?.isPaused || backlog === 0) return null;
  const what = `Delivery is paused, with a backlog of ${items(reader, backlog)}.`;
  const help = 'Resume it when its consumers are ready.';
  return finding('paused', 'warning', what, help, queueCommand(reader, 'resume'));
};

const noConsumers: Rule = (evidence) => {
  const { reader, latest, backlog, waitMs } = evidence;
  if (!isUnattended(evidence)) return null;
  const age = waitMs < 2_000 ? '' : `, the oldest for ${roughDuration(waitMs)}`;
  const waiting = `${items(reader, backlog)}${age}`;
  if (latest.subscription?.isDeadLetterQueue) {
    const help = 'Peek at their reasons, fix the cause, and send them back.';
    const what = `This dead-letter queue holds ${waiting}.`;
    return finding('dead-letters', 'warning', what, help, queueCommand(reader, 'redrive'));
  }
  const isGroup = reader.kind === 'group';
  return finding(
    'no-consumers',
    'warning',
    `No consumer is reading. Waiting: ${waiting}.`,
    `Start its consumers. If the ${reader.kind} is no longer needed, delete it, ` +
      'after a look at what it holds.',
    isGroup ? commandLine('group describe', [reader.name]) : queueCommand(reader, 'peek'),
  );
};

function isUnattended({ reader, first, latest, partitions, late, waitMs }: Evidence): boolean {
  const { consumerCount, subscription } = latest;
  if ((consumerCount ?? 0) > 0 || partitions.every(({ waiting }) => waiting === 0)) return false;
  if (reader.kind === 'group' && consumerCount === 0) return true;
  const isStalled =
    late.some(({ status }) => status === 'stalled') &&
    partitions.every(({ consumptionRate }) => consumptionRate === 0);
  if (subscription === null) return isStalled;
  const { audit, isDeadLetterQueue, isTimer } = subscription;
  if (isTimer || audit.pending.leased > 0 || audit.pending.retrying > 0) return false;
  if (audit.delivered === 0) return isDeadLetterQueue || waitMs >= PATIENCE.subscription.observedMs;
  return isStalled && audit.delivered === first.subscription?.audit.delivered;
}

const openTransaction: Rule = ({ late }) => {
  const blocked = late.find((it) => it.status === 'stalled' && it.isAtOpenTransaction);
  if (blocked === undefined) return null;
  return finding(
    'open-transaction',
    'warning',
    `Partition ${blocked.partition} waits at offset ${blocked.offset} for an open transaction.`,
    'Its producer must commit or abort it, or it must time out.',
    'lograft txn list',
  );
};

const stuckMember: Rule = ({ reader, late }) => {
  const stalled = late.filter(({ status }) => status === 'stalled');
  const worst = maxBy(stalled, ({ waitMs }) => waitMs);
  if (reader.kind !== 'group' || worst === undefined) return null;
  const { partition, offset, member, idleMs } = worst;
  const others = stalled.length > 1 ? `, like ${counted(stalled.length - 1, 'other')}` : '';
  return finding(
    'stuck',
    'warning',
    `Partition ${partition} is stuck at offset ${offset}${others}: ` +
      `${member?.label ?? 'the group'} has not committed it for at least ` +
      `${roughDuration(idleMs)}.`,
    "Read that consumer's log: it may hang, or keep failing on this record. " +
      'To skip the record, stop the group and move its offset.',
    commandLine('group seek', [reader.name, reader.topic], `-p ${partition} --to ${offset + 1}`),
  );
};

const stuckSubscription: Rule = ({ reader, latest: { subscription }, trend, late }) => {
  if (subscription === null || subscription.isTimer || trend !== 'stalled') return null;
  const { longestHolder: holder, mostAttempted, audit } = subscription;
  if ((mostAttempted?.attempts ?? 0) >= POISON_ATTEMPTS) return null;
  const idleMs = Math.min(...late.map((it) => it.idleMs));
  const idle = `No message has been settled for at least ${roughDuration(idleMs)}`;
  if (holder === null && audit.pending.retrying === 0) {
    const help = 'Check that they ask for messages: a prefetch or RDY count of 0 stops delivery.';
    return finding('stuck', 'warning', `${idle}, and its consumers take none.`, help);
  }
  return finding(
    'stuck',
    'warning',
    holder === null
      ? `${idle}: those that were tried wait for a retry.`
      : `${idle}. ${holding(holder)}.`,
    "Read the consumers' logs: they may hang, fail, or never acknowledge. " +
      'Disconnecting one returns its messages.',
    queueCommand(reader, 'peek', `--state ${holder === null ? 'retrying' : 'leased'}`),
  );
};

const poisonMessage: Rule = ({ reader, latest: { subscription } }) => {
  const message = subscription?.mostAttempted;
  if (!message || message.attempts < POISON_ATTEMPTS) return null;
  const what =
    `The message at offset ${message.offset} of partition ${message.partition} has been ` +
    `delivered ${message.attempts} times without an ack.`;
  if (subscription.hasDeliveryLimit) {
    const help = 'It fails for good at delivery.limit. Until then, it can be cancelled.';
    const cancel = queueCommand(reader, 'cancel', `-p ${message.partition}`, `${message.offset}`);
    return finding('poison-message', 'info', what, help, cancel);
  }
  return finding(
    'poison-message',
    'warning',
    what,
    'Without a delivery limit it is retried forever. Set a limit and a dead-letter queue.',
    queueCommand(reader, 'alter', `-c delivery.limit=5 -c dead.letter.topic=${reader.topic}-dead`),
  );
};

const slowHolder: Rule = ({ reader, latest: { subscription }, partitions }) => {
  const holder = subscription?.longestHolder;
  const rate = sumOf(partitions, (it) => it.consumptionRate);
  if (!holder || holder.heldMs < SLOW_HOLD_MS || rate === 0) return null;
  // By Little's law. A sole holder is compared with itself.
  const othersCount = subscription.audit.pending.leased - holder.count;
  const usualMs = (1_000 * (othersCount === 0 ? holder.count : othersCount)) / rate;
  if (holder.heldMs < SLOW_HOLD_FACTOR * usualMs) return null;
  return finding(
    'slow-consumer',
    'warning',
    `${holding(holder)}, while other messages are settled at ${perSecond(rate)}.`,
    'Check that consumer, and lower its prefetch so that it holds fewer. ' +
      'Disconnecting it returns its messages.',
    queueCommand(reader, 'peek', '--state leased'),
  );
};

function holding(holder: NonNullable<SubscriptionDetails['longestHolder']>): string {
  const { nodeId, count, offset, partition, heldMs } = holder;
  const who = nodeId === null ? 'A pull consumer' : `A consumer on node ${nodeId}`;
  const time = heldMs === 0 ? '' : ` for ${roughDuration(heldMs)}`;
  return (
    `${who} holds ${counted(count, 'message')}, ` +
    `offset ${offset} of partition ${partition}${time}`
  );
}

const slowMember: Rule = ({ reader, partitions }) => {
  const assigned = partitions.filter(({ member }) => member !== null);
  const members = Array.from(groupBy(assigned, ({ member }) => member?.id).values(), (own) => ({
    label: own[0]?.member?.label,
    rate: sumOf(own, (it) => it.consumptionRate),
    behind: sumOf(own, (it) => (it.status === 'behind' ? it.backlog : 0)),
  }));
  const bestRate = maxBy(members, ({ rate }) => rate)?.rate ?? 0;
  const slow = maxBy(
    members.filter(({ rate, behind }) => behind > 0 && rate < SLOW_MEMBER_SHARE * bestRate),
    ({ behind }) => behind,
  );
  if (slow === undefined) return null;
  return finding(
    'slow-consumer',
    'warning',
    `The member ${slow.label} is ${items(reader, slow.behind)} behind. ` +
      `It consumes ${perSecond(slow.rate)}, and the fastest member ${perSecond(bestRate)}.`,
    'Check its host and its log. Stopping it moves its partitions to the other members.',
    commandLine('group describe', [reader.name]),
  );
};

/** The consumers of a subscription share all partitions, so only a group can have one. */
const hotPartition: Rule = ({ reader, partitions, late }) => {
  const isGrowing = (it: Progress) => it.status === 'behind' && it.arrivalRate > 0;
  const hot = maxBy(late.filter(isGrowing), (it) => it.arrivalRate);
  if (reader.kind !== 'group' || hot === undefined || partitions.length < 2) return null;
  const totalRate = sumOf(partitions, (it) => it.arrivalRate);
  const usualRate = (totalRate - hot.arrivalRate) / (partitions.length - 1);
  if (hot.arrivalRate < HOT_FACTOR * usualRate) return null;
  return finding(
    'hot-partition',
    'warning',
    `Partition ${hot.partition} is hot: it gets ${perSecond(hot.arrivalRate)} and the ` +
      `others ${perSecond(usualRate)} on average, ` +
      `and it is ${items(reader, hot.backlog)} behind.`,
    'One member reads a partition, so more members do not help. ' +
      'Find the keys that dominate it, and spread them.',
    commandLine('consume', [reader.topic], `-p ${hot.partition} -o -20 -e -f '%k\\n'`),
  );
};

const stateFull: Rule = ({ reader, latest }) => {
  if (!latest.subscription?.isStateFull) return null;
  return finding(
    'state-full',
    'warning',
    'So many messages are leased, retrying or waiting for their key that no new ones are ' +
      'delivered.',
    'Settle or cancel some, or shorten retry.delays.',
    queueCommand(reader, 'describe'),
  );
};

const pace: Rule = ({ reader, latest, partitions, late, trend, drainMs, waitMs }) => {
  const judged = late.filter(({ status }) => status !== 'measuring');
  const arrivalRate = sumOf(judged, (it) => it.arrivalRate);
  const rate = sumOf(judged, (it) => it.consumptionRate);
  const where =
    judged.length < partitions.length ? ` in ${counted(judged.length, 'partition')}` : '';
  const rates = `${perSecond(arrivalRate)} arrive and ${perSecond(rate)} are consumed${where}`;
  if (drainMs !== null) {
    const what = `The backlog drains in about ${roughDuration(drainMs)}: ${rates}.`;
    return finding('catching-up', 'info', what, 'Wait, or add consumers to drain it sooner.');
  }
  if (trend !== 'growing' && trend !== 'steady') return null;
  const what =
    `The backlog ${trend === 'growing' ? 'is growing' : 'is not shrinking'}: ${rates}. ` +
    `The oldest has waited ${roughDuration(waitMs)}.`;
  if (reader.kind === 'group' && (latest.consumerCount ?? 0) >= partitions.length) {
    const help =
      'Every partition has its own member already. Make the consumers faster, ' +
      'or add partitions and then members, which moves keys to other partitions.';
    const command = commandLine(
      'topic alter',
      [reader.topic],
      `--partitions ${2 * partitions.length}`,
    );
    return finding(
      'falling-behind',
      'warning',
      what,
      help,
      judged.length < partitions.length ? null : command,
    );
  }
  const factor = rate === 0 ? 0 : arrivalRate / rate;
  const need = factor > 1.1 ? ` They need ${factor.toFixed(1)} times their rate to keep up.` : '';
  return finding('falling-behind', 'warning', what, `Add consumers, or make them faster.${need}`);
};
