/** Each file of examples/deploy passes the checks of its own tool; time limit: 400 s. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { stringify } from 'yaml';
import { CHECKOUT } from '../packages/installed-copy.js';
import { mustRun } from '../support/command.js';
import { missingCommand, testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import {
  CHART,
  composeConfig,
  dashboardQueries,
  deployPath,
  deployText,
  missingTool,
  renderChart,
  runTool,
} from './files.js';
import { instructions } from './image.js';

const scratch = tempDir('linters');

function withTools(...names: string[]) {
  return testWith(names.map(missingTool).find((reason) => reason !== null) ?? null, 'tool');
}

function scratchFile(name: string, text: string): string {
  writeFileSync(join(scratch, name), text);
  return join(scratch, name);
}

withTools('hadolint')('hadolint accepts the Dockerfile', async () => {
  assert.is(await runTool('hadolint', deployPath('Dockerfile')), '');
});

withTools('shellcheck')('ShellCheck accepts init.sh and the RUN commands', async () => {
  const commands = scratchFile('run.sh', instructions('RUN').join('\n'));
  await runTool('shellcheck', '--shell=sh', deployPath('compose/init.sh'), commands);
});

withTools('docker-compose')(
  'Compose accepts its file, which publishes only on loopback',
  async () => {
    const { services } = JSON.parse(await composeConfig());
    const ports = Object.values<{ ports?: { host_ip: string }[] }>(services).flatMap(
      (service) => service.ports ?? [],
    );
    assert.equal(
      ports.map((port) => port.host_ip),
      Array(6).fill('127.0.0.1'),
    );
  },
);

const withSystemd = testWith(missingCommand('systemd-analyze', 'package systemd'), 'tool');

withSystemd('systemd accepts the unit, and rates its exposure at most 2 of 10', async () => {
  // The check needs an executable that exists on this machine.
  const text = deployText('systemd/lograft@.service').replace(/(?<=^ExecStart=)\S+/m, '/bin/true');
  const unit = scratchFile('lograft@1.service', text);
  assert.not.match((await mustRun('systemd-analyze', ['verify', unit])).stderr, 'lograft@');
  await mustRun('systemd-analyze', ['security', '--offline=true', '--threshold=20', unit]);
});

withTools('helm')('Helm accepts the chart, and refuses invalid values', async () => {
  await runTool('helm', 'lint', '--strict', ...CHART);
  assert.match(await renderChart('--set=replicas=5').catch(String), /replicas.* not allowed/);
  assert.match(await renderChart('--set=image=').catch(String), 'set image to');
});

withTools('helm', 'kubernetes-validate')('the manifests match the Kubernetes schemas', async () => {
  const changed = 'nodes=5,antiAffinityKey=,storage.className=fast,settings.num\\.shards=2';
  const manifests = (await renderChart()) + (await renderChart(`--set=${changed}`));
  const file = scratchFile('manifests.yaml', manifests);
  const report = await runTool('kubernetes-validate', '--strict', file);
  assert.is(report.match(/ passed for /g)?.length, 8, report);
});

withTools('promtool')('promtool accepts the configuration, and every alert fires', async () => {
  cpSync(deployPath('monitoring'), scratch, { recursive: true });
  for (const name of ['ca.crt', 'prometheus.password']) scratchFile(name, '');
  await runTool('promtool', 'check', 'config', '--lint-fatal', join(scratch, 'prometheus.yml'));
  await runTool('promtool', 'test', 'rules', join(CHECKOUT, 'test/deploy/alert-cases.yml'));
});

withTools('promtool')('the queries of the dashboard are valid PromQL', async () => {
  const rules = dashboardQueries().map((expr, index) => ({ record: `panel:${index}`, expr }));
  const file = scratchFile('panels.yml', stringify({ groups: [{ name: 'panels', rules }] }));
  assert.match(await runTool('promtool', 'check', 'rules', file), `${rules.length} rules found`);
});

withTools('dashboard-linter')("Grafana's linter accepts the dashboard", async () => {
  await runTool('dashboard-linter', 'lint', '--strict', deployPath('monitoring/dashboard.json'));
});

test.run();
