/** The exclusive queues in this node's memory. Runs on the main thread. */
import type { MemoryStats } from '../../delivery/memory/memory-queues.js';
import type { MetricPage } from '../../observability/metric-page.js';
import type { ScrapeInput } from './scrape-input.js';

export function memoryQueueSamples(page: MetricPage, input: ScrapeInput): void {
  const sum = (name: keyof MemoryStats): number =>
    input.shards.reduce((total, { metrics }) => total + (metrics?.memoryQueues[name] ?? 0), 0);
  page.set('lograft_exclusive_queue_bytes', {}, sum('usedBytes'));
  page.set('lograft_exclusive_queue_refusals_total', {}, sum('refusalCount'));
}
