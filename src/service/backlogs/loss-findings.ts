/** The findings about records that are lost, about to be lost, or out of sight. Pure. */
import type { Finding } from './backlog-views.js';
import { type Evidence, finding, items, queueCommand, type Rule } from './evidence.js';
import { maxBy, sumOf } from './progress.js';
import { commandLine, counted, grouped, roughDuration } from './wording.js';

/** The part of a retention limit from which unread records are reported. */
const RETENTION_WARNING = 0.8;

export function lossFindings(evidence: Evidence): Finding[] {
  const rules = [mismatch, deleted, nearTimeLimit, nearSizeLimit, blockedMoves, unavailable];
  return rules.flatMap((rule) => rule(evidence) ?? []);
}

const mismatch: Rule = ({ reader, latest }) => {
  const count = latest.subscription?.audit.unaccounted ?? 0;
  if (count === 0) return null;
  return finding(
    'audit-mismatch',
    'critical',
    `The audit does not add up: ${items(reader, Math.abs(count))} ` +
      `${count > 0 ? 'without an outcome' : 'counted twice'}.`,
    "This is a bug in lograft. Keep the nodes' logs and report it. " +
      'A seek delivers again what the log still holds.',
  );
};

const deleted: Rule = ({ reader, first, partitions }) => {
  const count = sumOf(partitions, (it) => it.deleted);
  if (count === 0) return null;
  const what = `Retention or a trim has deleted ${items(reader, count)} unread`;
  // A subscription's count never falls, so only an increase is urgent.
  const isRecent =
    reader.kind === 'group' ||
    partitions.some((it) => it.deleted > (first.partitions.get(it.partition)?.deleted ?? Infinity));
  return finding(
    'retention-loss',
    isRecent ? 'critical' : 'info',
    reader.kind === 'group' ? `${what}.` : `${what} since the subscription began.`,
    'Only the producer can send them again. To lose no more, keep records longer, ' +
      'or consume faster.',
    commandLine('topic describe', [reader.topic]),
  );
};

const nearTimeLimit: Rule = ({ reader, latest: { retentionMs }, late }) => {
  const oldest = maxBy(late, ({ ageMs }) => ageMs ?? 0);
  const ageMs = oldest?.ageMs ?? 0;
  if (!oldest || retentionMs === null || ageMs <= RETENTION_WARNING * retentionMs) return null;
  const when = ageMs < retentionMs ? `in ${roughDuration(retentionMs - ageMs)}` : 'at any moment';
  return finding(
    'retention-risk',
    'critical',
    `Retention may delete unread records of partition ${oldest.partition} ${when}: the ` +
      `oldest is ${roughDuration(ageMs)} old, ` +
      `and retention.ms is ${roughDuration(retentionMs)}.`,
    'Raise the limit until the backlog is consumed.',
    raise(reader.topic, 'retention.ms', Math.max(retentionMs, ageMs)),
  );
};

const nearSizeLimit: Rule = ({ reader, latest: { retentionBytes }, late }) => {
  const largest = maxBy(late, ({ unreadBytes }) => unreadBytes ?? 0);
  const bytes = largest?.unreadBytes ?? 0;
  if (!largest || retentionBytes === null || bytes <= RETENTION_WARNING * retentionBytes) {
    return null;
  }
  return finding(
    'retention-risk',
    'critical',
    `Retention may delete unread records of partition ${largest.partition} as it grows: ` +
      `${grouped(bytes)} bytes are unread, and retention.bytes is ${grouped(retentionBytes)}.`,
    'Raise the limit until the backlog is consumed, if the disks have space.',
    raise(reader.topic, 'retention.bytes', Math.max(retentionBytes, bytes)),
  );
};

const blockedMoves: Rule = ({ reader, latest: { subscription } }) => {
  if (subscription === null || subscription.moveRefusal === null) return null;
  const count = counted(subscription.audit.pending.deadLettering, 'dead letter');
  return finding(
    'dead-lettering-blocked',
    'warning',
    `${count} cannot be moved: ${subscription.moveRefusal}.`,
    'Remove that cause, or choose another dead-letter topic. ' +
      'The move is retried at least every 30 s.',
    queueCommand(reader, 'alter', '-c dead.letter.topic=TOPIC'),
  );
};

const unavailable: Rule = ({ latest: { unavailableCount } }) => {
  if (unavailableCount === 0) return null;
  return finding(
    'unavailable',
    'warning',
    `The figures leave out ${counted(unavailableCount, 'partition')} that did not respond.`,
    'Check that their leaders and coordinators are running.',
    'lograft status',
  );
};

function raise(topic: string, config: string, current: number): string {
  return commandLine('topic alter', [topic], `-c ${config}=${Math.ceil(2 * current)}`);
}
