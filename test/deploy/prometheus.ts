/** Runs Prometheus with the files of examples/deploy/monitoring against a secured cluster. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { NODE_IDS, WAIT } from '../packages/deployment.js';
import { hostName } from '../packages/named-hosts.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';
import { dashboardQueries, deployPath, deployText, toolPath } from './files.js';
import type { Sandbox } from './sandbox.js';
import type { SandboxCluster } from './sandbox-cluster.js';

/** In the network namespace of the clients. */
const ADDRESS = '127.0.0.1:9090';
const PASSWORD = 'password of the scraper\n';

/** The cluster must be healthy, and have records in the topic `orders`. */
export async function verifyMonitoring(
  cluster: SandboxCluster,
  cli: Sandbox,
  caFile: string,
): Promise<void> {
  const lograft = (line: string, input = '') => cluster.client(cli, line.split(' '), input);
  await lograft('user create prometheus --password-file -', PASSWORD);
  await lograft('acl add --user prometheus --cluster --operation describe');
  await lograft('consume orders -e -g readers');
  startPrometheus(cluster, caFile);

  const seriesOf = async (query: string): Promise<unknown[]> => {
    const curl = ['curl', '-fsS', '--noproxy', '*', '--data-urlencode', `query=${query}`];
    const body = await cluster.exec('clients', [...curl, `http://${ADDRESS}/api/v1/query`]);
    return JSON.parse(body).data.result;
  };
  const isScraped = async () => (await seriesOf('up == 1')).length === NODE_IDS.length;
  await waitFor('a scrape of every node', isScraped, WAIT);
  for (const query of dashboardQueries()) {
    await waitFor(`data for ${query}`, async () => (await seriesOf(query)).length > 0, WAIT);
  }
  assert.equal(await seriesOf('ALERTS{severity="critical"}'), []);
}

function startPrometheus(cluster: SandboxCluster, caFile: string): void {
  const dir = tempDir('prometheus');
  const config = deployText('monitoring/prometheus.yml')
    .replaceAll(/node(\d)/g, (_, id) => hostName(Number(id)))
    .replace(/(?<=scrape_interval: ).*/, '5s');
  writeFileSync(join(dir, 'prometheus.yml'), `global: { evaluation_interval: 1s }\n${config}`);
  writeFileSync(join(dir, 'prometheus.password'), PASSWORD);
  cpSync(deployPath('monitoring/alerts.yml'), join(dir, 'alerts.yml'));
  cpSync(caFile, join(dir, 'ca.crt'));
  cluster.start('clients', [
    toolPath('prometheus'),
    `--config.file=${join(dir, 'prometheus.yml')}`,
    `--storage.tsdb.path=${join(dir, 'data')}`,
    `--web.listen-address=${ADDRESS}`,
  ]);
}
