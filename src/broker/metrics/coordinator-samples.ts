/** What the coordinators of this node cannot serve. */
import type { CoordinatorFault } from '../../coordinator/supervision.js';
import type { MetricPage } from '../../observability/metric-page.js';
import type { ScrapeInput } from './scrape-input.js';

export function coordinatorSamples(page: MetricPage, { shards }: ScrapeInput): void {
  const faults = shards.flatMap(({ metrics }) => metrics?.coordinatorFaults ?? []);
  const count = (kind: CoordinatorFault['kind']): number =>
    faults.filter((fault) => fault.kind === kind).length;
  page.set('lograft_failed_coordinators', {}, count('cannot-load'));
  page.set('lograft_suspended_subscriptions', {}, count('suspended'));
}
