/**
 * Turns the status and counters of all threads into a Prometheus page. Settings bound the number of
 * series; topics beyond the bound share one label, so totals stay correct. Runs on the main thread.
 */
import { MetricPage } from '../../observability/metric-page.js';
import { groupSamples } from './group-samples.js';
import { coordinatorSamples } from './coordinator-samples.js';
import { memoryQueueSamples } from './memory-queue-samples.js';
import {
  queueSamples,
  processSamples,
  relaySamples,
  requestSamples,
  threadSamples,
  tlsSamples,
} from './node-samples.js';
import { partitionSamples } from './partition-samples.js';
import type { ScrapeInput } from './scrape-input.js';
import { subscriptionSamples } from './subscription-samples.js';
import { topicSamples } from './topic-samples.js';
import { halfMessageSamples } from './half-message-samples.js';
import { transactionSamples } from './transaction-samples.js';

export async function scrape(input: ScrapeInput): Promise<string> {
  const page = new MetricPage();
  // Must run first: it decides which topics get their own label.
  topicSamples(page, input);
  requestSamples(page, input);
  queueSamples(page, input);
  threadSamples(page, input);
  relaySamples(page, input);
  tlsSamples(page, input);
  processSamples(page);
  partitionSamples(page, input);
  transactionSamples(page, input);
  halfMessageSamples(page, input);
  memoryQueueSamples(page, input);
  coordinatorSamples(page, input);
  await Promise.all([groupSamples(page, input), subscriptionSamples(page, input)]);
  return page.text();
}
