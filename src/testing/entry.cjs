/**
 * The entry point of `lograft/testing`, for both `require` and `import`.
 *
 * Jest runs modules in a `vm` context with its own loader, which refuses `import()` by default. The
 * brokers are therefore loaded by Node's loader in the main context. That also keeps one copy of
 * them per thread, which the addon requires, and out of reach of Jest's mocks and fake timers.
 */
const { runInThisContext } = require('node:vm');

/** @type {typeof import('./start-cluster.js').startCluster} */
exports.startCluster = async function startCluster(options) {
  const { createRequire } = runInThisContext('process').getBuiltinModule('node:module');
  const { importBundle } = createRequire(__filename)('./import-bundle.cjs');
  return (await importBundle()).startCluster(options);
};
