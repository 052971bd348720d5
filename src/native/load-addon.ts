/**
 * Locates the addon: a local build first, then the platform's npm package (.ci/package.mjs builds
 * both). If the first one found fails to load, that is an error and there is no fallback.
 */
import { createRequire } from 'node:module';
import { sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LograftError } from '../base/errors.js';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

/** The command that builds the addon. An installed package cannot use an npm script. */
export const BUILD_COMMAND = ROOT.includes(`${sep}node_modules${sep}`)
  ? `node ${ROOT}native/build.mjs`
  : 'npm run build';

/** What the addon exports. Throws NATIVE_MISSING with the command that builds it. */
export function loadAddon(): unknown {
  const require = createRequire(import.meta.url);
  const { platformName } = require('../../native/platform-name.cjs') as {
    platformName: () => string;
  };
  const platform = platformName();
  const packageName = `@lograft/native-${platform}`;
  for (const file of [`${ROOT}build/Release/lograft.${platform}.node`, packageName]) {
    try {
      return require(file);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'MODULE_NOT_FOUND') continue;
      const why = error instanceof Error ? error.message : String(error);
      throw missing(`the native addon for ${platform} does not load: ${why.split('\n')[0]}`, error);
    }
  }
  throw missing(`no native addon for ${platform}: ${packageName} is not installed`);
}

function missing(message: string, cause?: unknown): LograftError {
  return new LograftError('NATIVE_MISSING', message, BUILD_COMMAND, { cause });
}
