/**
 * Builds the web console with Vite into dist/bundle/console. It is one script, so that an open page
 * needs no further file from a node that may have died.
 */
import { join, relative } from 'node:path';
import { build } from 'vite';

/** Returns the input files, relative to `root`. */
export async function bundleConsole(root, outdir) {
  const { output } = await build({
    root: join(root, 'src/console'),
    configFile: false,
    logLevel: 'warn',
    // Relative to the page at /console, so that a reverse proxy may add a path prefix.
    experimental: {
      renderBuiltUrl: (file, { hostType }) => (hostType === 'css' ? file : `console/${file}`),
    },
    build: {
      outDir: join(outdir, 'console'),
      emptyOutDir: true,
      target: 'es2022',
      modulePreload: false,
      assetsInlineLimit: 0,
      reportCompressedSize: false,
      rollupOptions: {
        output: {
          inlineDynamicImports: true,
          // No content hashes: behind a load balancer, nodes of two versions serve the same names.
          entryFileNames: 'console.js',
          assetFileNames: 'console[extname]',
        },
      },
    },
  });
  return output.flatMap(({ moduleIds = [] }) => moduleIds.map((id) => relative(root, id)));
}
