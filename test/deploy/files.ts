/** The files of examples/deploy, and the tools from .ci/fetch-linters that read them. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CHECKOUT } from '../packages/installed-copy.js';
import { LINTERS } from '../support/clients.js';
import { mustRun } from '../support/command.js';
import { missingCommand } from '../support/requires.js';

export const CHART = [deployPath('helm/lograft'), '--kube-version=1.33.0', '--set=image=lograft:1'];

export function deployPath(name: string): string {
  return join(CHECKOUT, 'examples/deploy', name);
}

export function deployText(name: string): string {
  return readFileSync(deployPath(name), 'utf8');
}

/** With values for Grafana's variables. */
export function dashboardQueries(): string[] {
  const { panels } = JSON.parse(deployText('monitoring/dashboard.json')) as {
    panels: { targets: { expr: string }[] }[];
  };
  return panels
    .flatMap(({ targets }) => targets.map(({ expr }) => expr))
    .map((query) =>
      query.replaceAll('$__rate_interval', '1m').replaceAll(/\$(job|instance)/g, '.+'),
    );
}

export function toolPath(name: string): string {
  return existsSync(join(LINTERS, name)) ? join(LINTERS, name) : name;
}

export function missingTool(name: string): string | null {
  return missingCommand(toolPath(name), 'see .ci/fetch-linters');
}

/** Returns the output of a run that must succeed. */
export async function runTool(name: string, ...args: string[]): Promise<string> {
  return (await mustRun(toolPath(name), args, { timeoutMs: 120_000 })).stdout;
}

/** The normalized Compose file as JSON. This needs no Docker engine. */
export function composeConfig(): Promise<string> {
  const file = `--file=${deployPath('compose/compose.yml')}`;
  return runTool('docker-compose', file, '--profile=cli', 'config', '--format=json');
}

export function renderChart(...flags: string[]): Promise<string> {
  return runTool('helm', 'template', 'lograft', ...CHART, '--namespace=logs', ...flags);
}
