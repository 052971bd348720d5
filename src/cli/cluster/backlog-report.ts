/** The backlogs and audits in `lograft doctor`, which come from a node's HTTP API. */
import { setTimeout as sleep } from 'node:timers/promises';
import { printable } from '../../base/printable.js';
import type { Backlog, BacklogList } from '../../service/backlogs/backlog-views.js';
import { PATIENCE } from '../../service/backlogs/progress.js';
import { counted, grouped, perSecond, roughDuration } from '../../service/backlogs/wording.js';
import { table } from '../output.js';
import { QueueApi } from '../queue/queue-api.js';
import type { LocateOptions } from './locate.js';

const TIMEOUT_S = 8;
/** A node samples at most once a second. */
const POLL_MS = 1_050;
const LISTED_MAX = 500;
const SHOWN_MAX = 20;

export type BacklogReport = {
  /** Null if they could not be read. */
  readonly backlogs: BacklogList | null;
  readonly backlogsError: string | null;
};

/** Waits for rates only if a consumer looks late and the node has not been sampling. */
export async function readBacklogs(options: LocateOptions): Promise<BacklogReport> {
  let api: QueueApi | undefined;
  let backlogs: BacklogList | null = null;
  try {
    api = await QueueApi.open({ ...options, timeout: TIMEOUT_S });
    let startMs: number | undefined;
    for (;;) {
      backlogs = await api.get<BacklogList>('/backlogs', { fresh: true, limit: LISTED_MAX });
      startMs ??= performance.now();
      const elapsedMs = performance.now() - startMs;
      const isEarly = ({ trend, kind }: Backlog): boolean =>
        trend === 'measuring' && elapsedMs < PATIENCE[kind].observedMs + POLL_MS;
      if (!backlogs.items.some(isEarly)) return { backlogs, backlogsError: null };
      await sleep(POLL_MS);
    }
  } catch (error) {
    const { code, message } = error as Error & { readonly code?: string };
    const isOlder = code === 'NO_SUCH_ROUTE';
    return { backlogs, backlogsError: isOlder ? 'the node runs an older version' : message };
  } finally {
    await api?.close();
  }
}

/** Blocks of text. There are none for a cluster without groups and subscriptions. */
export function backlogBlocks({ backlogs: list, backlogsError }: BacklogReport): string[] {
  if (list === null) return [`backlogs were not checked: ${printable(backlogsError ?? '')}`];
  const shown = list.items.slice(0, SHOWN_MAX);
  const blocks = shown.length === 0 ? [] : [`backlogs:\n${backlogTable(shown)}`];
  if (list.total > shown.length) {
    blocks.push(`and ${grouped(list.total - shown.length)} more: lograft doctor --format json`);
  }
  if (!list.hasAllGroups) blocks.push('groups may be missing: a coordinator did not respond');
  blocks.push(...shown.filter(({ findings }) => findings.length > 0).map(findingsText));
  const audits = shown.flatMap(auditLines);
  return audits.length === 0 ? blocks : [...blocks, `audit:\n${audits.join('\n')}`];
}

function backlogTable(backlogs: readonly Backlog[]): string {
  const rows = backlogs.map((it) => [
    it.kind,
    printable(it.name),
    it.topic,
    it.trend === 'unavailable' ? '-' : grouped(it.backlog),
    it.waitMs === null ? '-' : roughDuration(it.waitMs),
    it.arrivalRate === null ? '-' : perSecond(it.arrivalRate),
    it.consumptionRate === null ? '-' : perSecond(it.consumptionRate),
    it.drainMs === null ? it.trend : `drains in ${roughDuration(it.drainMs)}`,
  ]);
  return table(['KIND', 'NAME', 'TOPIC', 'BACKLOG', 'OLDEST', 'IN', 'OUT', 'TREND'], rows);
}

function findingsText(backlog: Backlog): string {
  // A command gets its own line, for copying.
  const lines = backlog.findings.flatMap(({ severity, what, help, command }) => [
    `  ${severity}: ${what}`,
    `    ${help}`,
    ...(command === null ? [] : [`    ${command}`]),
  ]);
  return [`${titleOf(backlog)}:`, ...lines].map(printable).join('\n');
}

function auditLines(backlog: Backlog): string[] {
  const { audit, trend } = backlog;
  if (audit === null || trend === 'unavailable') return [];
  const { stored, replayed, outcomes, pending, unaccounted, redelivered, latency } = audit;
  const { acked, deadLettered, ...others } = outcomes;
  const pendingCount = Object.values(pending).reduce((sum, count) => sum + count);
  const nonZero = (counts: Record<string, number>): string[] =>
    Object.entries(counts).flatMap(([name, count]) =>
      count === 0 ? [] : `${grouped(count)} ${name}`,
    );
  const left = [`${grouped(stored)} stored`, ...nonZero({ replayed })];
  const right = [
    `${grouped(acked)} acked`,
    ...nonZero({ 'dead-lettered': deadLettered, ...others, unaccounted }),
    `${grouped(pendingCount)} pending`,
  ];
  const times =
    latency &&
    (['p50', 'p99', 'max'] as const).map(
      (name) => `${name} ${roughDuration(latency[`${name}Ms`])}`,
    );
  const latencyText =
    latency && `; latency of ${counted(latency.count, 'ack')}: ${times?.join(', ')}`;
  return [
    `  ${printable(titleOf(backlog))}: ${left.join(' + ')} = ${right.join(' + ')}`,
    `    ${grouped(redelivered)} redelivered${latencyText ?? ''}`,
  ];
}

function titleOf({ kind, name, topic }: Backlog): string {
  return kind === 'subscription' && name === topic
    ? `queue ${topic}`
    : `${kind} ${name} of ${topic}`;
}
