/**
 * Puts the program's modules together, with the packages that they use, a file for each thread and
 * for what they share, in dist/bundle: most of a node's start, and of its first answer by HTTP,
 * would be spent on finding and reading hundreds of small files. Who installs lograft has those
 * packages in here, so they are devDependencies.
 *
 * Modules that look for files beside them (`import.meta.url`) lie in a folder of `dist`, and so
 * does the bundle: `../../package.json` is the same file from both.
 */
import { chmodSync, copyFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import { bundleConsole } from './bundle-console.mjs';

const ENTRIES = {
  main: 'cli/main.js',
  'shard-worker': 'broker/shard/shard-worker.js',
  'codec-worker': 'pool/codec-worker.js',
  'cleaner-worker': 'broker/cleaner/cleaner-worker.js',
  testing: 'testing/start-cluster.js',
  'demo-verifier/main': 'cli/demo-verifier/main.js',
};

/** Packages with binaries, or with worker threads that are started from their own files. */
const OUTSIDE = ['@bokuweb/zstd-wasm', 'autocannon', 'lz4-napi', 'piscina', 'snappy'];
/** For packages of the older module system: they ask for parts of Node as they run. */
const REQUIRE = [
  "import { createRequire as requireFrom } from 'node:module';",
  'const require = requireFrom(import.meta.url);',
].join('\n');
const PACKAGE_FOLDER = /^.*node_modules\/(@[^/]+\/)?[^/]+/;

export async function bundle(dist) {
  const outdir = join(dist, 'bundle');
  rmSync(outdir, { recursive: true, force: true });
  const entries = Object.entries(ENTRIES).map(([name, path]) => [name, join(dist, path)]);
  const root = dirname(dist);
  const { metafile } = await build({
    absWorkingDir: root,
    metafile: true,
    entryPoints: Object.fromEntries(entries),
    outdir,
    chunkNames: '[name]-[hash]',
    bundle: true,
    splitting: true,
    external: OUTSIDE,
    banner: { js: REQUIRE },
    format: 'esm',
    platform: 'node',
    target: 'node20',
    // Errors name the lines of the sources when Node is asked to look (--enable-source-maps).
    sourcemap: true,
    logLevel: 'warning',
  });
  chmodSync(join(outdir, 'main.js'), 0o755);
  // The entry point of `lograft/testing` is CommonJS, so its types must be too.
  writeFileSync(join(outdir, 'testing.d.cts'), testingDeclarations(dist));
  // `npm ci` runs `node-gyp rebuild`, which deletes the prebuilt addon, in any package with a
  // binding.gyp at its root, despite `"gypfile": false`. native/build.mjs takes it from here.
  copyFileSync(join(root, 'binding.gyp'), join(outdir, 'binding.gyp'));
  const inputs = [...Object.keys(metafile.inputs), ...(await bundleConsole(root, outdir))];
  writeFileSync(join(outdir, 'licenses.txt'), licensesOf(root, inputs));
  await bundleClient(dist, outdir);
}

/** `lograft/client` is one file per module system, and shares no chunk with the broker. */
async function bundleClient(dist, outdir) {
  const declarations = [
    readFileSync(join(dist, '../src/queue-client/public-types.ts'), 'utf8'),
    'export declare function createClient(options: ClientOptions): Client;\n',
  ].join('\n');
  for (const [format, prefix] of Object.entries({ esm: 'm', cjs: 'c' })) {
    await build({
      entryPoints: [join(dist, 'queue-client/create-client.js')],
      outfile: join(outdir, `client.${prefix}js`),
      bundle: true,
      format,
      platform: 'node',
      target: 'node20',
      logLevel: 'warning',
    });
    writeFileSync(join(outdir, `client.d.${prefix}ts`), declarations);
  }
}

/** The declarations of `lograft/testing` as one file without imports. */
function testingDeclarations(dist) {
  return ['public-types', 'start-cluster']
    .map((name) => readFileSync(join(dist, `testing/${name}.d.ts`), 'utf8'))
    .join('\n')
    .replace(/^(.* from '.*';|\/\/# sourceMappingURL.*)$/gm, '');
}

/** Of every package that a file was taken from: its terms travel with its code. */
function licensesOf(root, files) {
  const folders = new Set(files.flatMap((path) => PACKAGE_FOLDER.exec(path)?.[0] ?? []));
  const texts = [...folders].sort().map((folder) => {
    const path = join(root, folder);
    const { name, version, license } = JSON.parse(readFileSync(join(path, 'package.json'), 'utf8'));
    const file = readdirSync(path).find((entry) => /^licen[cs]e/i.test(entry));
    const text = file === undefined ? '' : readFileSync(join(path, file), 'utf8').trim();
    return `${name} ${version} (${license})\n\n${text}\n`;
  });
  return texts.join(`\n${'-'.repeat(80)}\n\n`);
}
