/** Builds the files of the Docker image by the Dockerfile's own command, and reads its defaults. */
import { cpSync } from 'node:fs';
import { join, relative } from 'node:path';
import { CHECKOUT, PLATFORM } from '../packages/installed-copy.js';
import { mustRun, registryEnvironment } from '../support/command.js';
import { tempDir } from '../support/temp-dir.js';
import { deployText } from './files.js';
import { type Mount, type Sandbox, SYSTEM_PATH } from './sandbox.js';

/** Copied along, which saves minutes of C++ compilation. */
const ADDON = [`build/Release/lograft.${PLATFORM}.node`, 'build/Release/lograft.stamp'];

/** Its command is the entry point. */
export async function buildImage(): Promise<Sandbox> {
  return {
    user: first('USER'),
    env: instructions('ENV').map((text) => text.replace('$PATH', SYSTEM_PATH)),
    command: JSON.parse(first('ENTRYPOINT')),
    mounts: [await runBuildStage()],
  };
}

/** Prepares a new named volume as Docker does: with the owner and mode of the image's directory. */
export async function initializeVolume({ source, target }: Mount): Promise<void> {
  const creation = instructions('RUN').find((text) => text.endsWith(` ${target}`));
  if (creation !== undefined) await mustRun('sh', ['-c', creation.replace(target, '"$0"'), source]);
}

async function runBuildStage(): Promise<Mount> {
  const cwd = tempDir('build');
  const context = deployText('Dockerfile.dockerignore').match(/(?<=^!).*/gm) ?? [];
  for (const path of [...context, ...ADDON]) {
    cpSync(join(CHECKOUT, path), join(cwd, path), { recursive: true });
  }
  const npmConfig = { npm_config_prefer_offline: 'true', npm_config_audit: 'false' };
  const env = { ...registryEnvironment(), ...npmConfig };
  await mustRun('sh', ['-c', first('RUN')], { cwd, env, timeoutMs: 900_000 });
  const [built = '', target = ''] = first('COPY --from=build').split(' ');
  return { source: join(cwd, relative(first('WORKDIR'), built)), target };
}

export function instructions(name: string): string[] {
  return deployText('Dockerfile').match(new RegExp(`(?<=^${name} ).*`, 'gm')) ?? [];
}

function first(name: string): string {
  const [text] = instructions(name);
  if (text === undefined) throw new Error(`the Dockerfile has no ${name}`);
  return text;
}
