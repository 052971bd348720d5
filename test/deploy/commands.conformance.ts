/**
 * The commands, environments, mounts and probes in examples/deploy form secured clusters.
 * Namespaces take the place of Docker, Kubernetes and systemd; time limit: 1500 s.
 */
import { test } from 'uvu';
import { missingNetwork } from '../support/node-network.js';
import { missingCommand, testWith } from '../support/requires.js';
import { runCompose } from './compose.js';
import { missingTool } from './files.js';
import { runChart } from './helm.js';
import { buildImage } from './image.js';
import { verifyMonitoring } from './prometheus.js';
import type { Sandbox } from './sandbox.js';
import { runUnits } from './systemd.js';

const missing =
  missingNetwork() ??
  missingCommand('setpriv', 'package util-linux') ??
  missingCommand('curl', 'package curl');
let image: Promise<Sandbox> | undefined;

for (const [name, run, missingParser] of [
  ['the Compose file', runCompose, missingTool('docker-compose')],
  ['the Helm chart', runChart, missingTool('helm')],
  ['the systemd unit', runUnits, null],
] as const) {
  testWith(missing ?? missingParser, 'tool')(
    `${name} runs through a stop and a crash`,
    async () => {
      image ??= buildImage();
      await run(await image);
    },
  );
}

testWith(missing ?? missingTool('prometheus'), 'tool')(
  'Prometheus scrapes a secured cluster, and every panel has data',
  async () => {
    image ??= buildImage();
    await runUnits(await image, verifyMonitoring);
  },
);

test.run();
