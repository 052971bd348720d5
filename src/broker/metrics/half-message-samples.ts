/** The half messages that this node coordinates. Runs on the main thread. */
import type { HalfStats } from '../../delivery/half/half-calls.js';
import type { MetricPage } from '../../observability/metric-page.js';
import type { ScrapeInput } from './scrape-input.js';

export function halfMessageSamples(page: MetricPage, input: ScrapeInput): void {
  const sum = (name: keyof HalfStats): number =>
    input.shards.reduce((total, { metrics }) => total + (metrics?.halfMessages[name] ?? 0), 0);
  for (const state of ['prepared', 'committed', 'rolled-back', 'expired'] as const) {
    page.set('lograft_half_messages_total', { state }, sum(state));
  }
  for (const state of ['undecided', 'unpublished'] as const) {
    page.set('lograft_half_messages_open', { state }, sum(state));
  }
  page.set('lograft_half_message_checks_total', {}, sum('checks'));
}
