/** The transactions that this node coordinates. Runs on the main thread. */
import type { MetricPage } from '../../observability/metric-page.js';
import type { TransactionStats } from '../../transactions/transaction-types.js';
import type { ScrapeInput } from './scrape-input.js';

export function transactionSamples(page: MetricPage, input: ScrapeInput): void {
  const shards = input.shards.flatMap(({ metrics }) => metrics?.transactions ?? []);
  const sum = (name: keyof TransactionStats): number =>
    shards.reduce((total, stats) => total + stats[name], 0);
  page.set('lograft_transactions_total', { outcome: 'commit' }, sum('commits'));
  page.set('lograft_transactions_total', { outcome: 'abort' }, sum('aborts'));
  page.set('lograft_transaction_timeouts_total', {}, sum('timeouts'));
  page.set('lograft_transactional_ids', {}, sum('ids'));
  page.set('lograft_transactions_open', {}, sum('open'));
  page.set('lograft_transaction_markers_pending', {}, sum('pendingMarkers'));
}
