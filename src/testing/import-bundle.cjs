/** A separate file, because `import()` uses the loader that compiled it (see entry.cjs). */
exports.importBundle = () => import('../../dist/bundle/testing.js');
