/** The dashboard and the alert rules use only metrics and labels that nodes export. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { parse } from 'yaml';
import { METRICS, type MetricShape } from '#src/observability/metric-table.js';
import { dashboardQueries, deployText } from './files.js';

const PROMQL = 'sum min max time by without rate increase histogram_quantile'.split(' ');
const ADDED_BY_PROMETHEUS = ['up', 'job', 'instance'];
const LABELS_BY_SERIES = new Map(
  Object.entries<MetricShape>(METRICS).map(([name, { type, labels }]) =>
    type === 'histogram' ? [`${name}_bucket`, [...labels, 'le']] : [name, labels],
  ),
);

function unknownNames(query: string): string[] {
  const names: string[] = query.replaceAll(/".*?"|\[.*?\]/g, '').match(/[a-z_]\w*/gi) ?? [];
  const labels = names.flatMap((name) => LABELS_BY_SERIES.get(name) ?? []);
  const known = new Set([...PROMQL, ...ADDED_BY_PROMETHEUS, ...LABELS_BY_SERIES.keys(), ...labels]);
  return names.filter((name) => !known.has(name));
}

test('an unknown metric, and a label of another metric, are detected', () => {
  const query = 'sum by (topic) (lograft_leaders) / lograft_typo';
  assert.equal(unknownNames(query), ['topic', 'lograft_typo']);
});

test('every query names existing metrics and their labels', () => {
  const { groups } = parse(deployText('monitoring/alerts.yml')) as {
    groups: { rules: { expr: string }[] }[];
  };
  const alerts = groups.flatMap(({ rules }) => rules.map(({ expr }) => expr));
  for (const queries of [alerts, dashboardQueries()]) {
    assert.ok(queries.length > 0);
    assert.equal(queries.flatMap(unknownNames), []);
  }
});

test.run();
