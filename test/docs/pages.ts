/** The reference pages under docs/ that have generated sections. */
import { join } from 'node:path';
import { REPOSITORY } from '../tidy/source-tree.js';
import { cliSections } from './cli.js';
import { configurationSections, queueSections } from './configuration.js';
import { metricsSections } from './metrics.js';

export const PAGES = {
  'cli.md': cliSections(),
  'configuration.md': configurationSections(),
  'metrics.md': metricsSections(),
  'queues.md': queueSections(),
};

export function pagePath(name: string): string {
  return join(REPOSITORY, 'docs', name);
}
