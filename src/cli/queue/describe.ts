/** `lograft queue list` and `describe`. Their JSON is that of the HTTP routes. */
import { printable } from '../../base/printable.js';
import { EXIT, type Output, table } from '../output.js';
import { pathOf, QueueApi, type QueueOptions } from './queue-api.js';

const STATES = ['available', 'scheduled', 'leased', 'retrying', 'deadLettering'] as const;
const STATE_TITLES = ['AVAILABLE', 'SCHEDULED', 'LEASED', 'RETRYING', 'DEAD-LETTERING'];

export type Queue<S = Subscription> = {
  readonly name: string;
  readonly isQueue: boolean;
  readonly partitions: number;
  readonly subscriptions: readonly S[];
};

type Subscription = Readonly<Record<(typeof STATES)[number], number>> & {
  readonly name: string;
  readonly isPaused: boolean;
  readonly oldestAtMs: number | null;
  readonly isStateFull: boolean;
  readonly moveRefusal: string | null;
  readonly totals: Readonly<Record<string, number>>;
  readonly configs: Readonly<Record<string, string>>;
  readonly partitions: readonly (object | null)[];
};

export async function list(output: Output, options: QueueOptions) {
  const api = await QueueApi.open(options);
  const queues = await api.get<Queue<string>[]>('/queues');
  const rows = queues.map(({ name, isQueue, partitions, subscriptions }) => [
    name,
    isQueue ? 'queue' : 'topic',
    String(partitions),
    subscriptions.join(', '),
  ]);
  output.result(queues, table(['NAME', 'TYPE', 'PARTITIONS', 'SUBSCRIPTIONS'], rows));
  return EXIT.done;
}

export async function describe(output: Output, options: QueueOptions, queue: string) {
  const api = await QueueApi.open(options);
  const found = await api.get<Queue | Subscription>(pathOf(queue, options.subscription));
  const subscriptions = 'subscriptions' in found ? found.subscriptions : [found];
  const rows = subscriptions.map((each) => [
    each.name,
    each.isPaused ? 'paused' : 'active',
    ...STATES.map((state) => String(each[state])),
    each.oldestAtMs === null
      ? '-'
      : `${Math.max(0, Math.round((Date.now() - each.oldestAtMs) / 1_000))} s`,
  ]);
  const counts = table(['SUBSCRIPTION', 'STATE', ...STATE_TITLES, 'OLDEST'], rows);
  output.result(found, [counts, ...subscriptions.map(details)].join('\n\n'));
  for (const { name, partitions, moveRefusal, isStateFull } of subscriptions) {
    const warn = (text: string) => output.warn(printable(`${name}: ${text}`));
    const silent = partitions.flatMap((stats, partition) => (stats === null ? partition : []));
    if (silent.length > 0) warn(`partitions ${silent.join()} did not respond, and are not counted`);
    if (moveRefusal !== null) warn(`dead letters cannot be moved: ${moveRefusal}`);
    if (isStateFull) warn('no new message is delivered until others are settled');
  }
  return EXIT.done;
}

function details({ name, totals, configs }: Subscription): string {
  const counted = Object.entries(totals).filter(([key, count]) => count > 0 || key === 'delivered');
  const heading = `${name}: ${counted.map((entry) => entry.join(' ')).join(', ')}`;
  const settings = Object.entries(configs).map(([key, value]) => `  ${key}=${value}`);
  return [heading, ...settings].map(printable).join('\n');
}
