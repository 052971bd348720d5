/**
 * The import rules and banned calls of the code base, as data. `tidy.test.ts` enforces them.
 */

const ENGINE = ['log', 'native', 'records', 'base', 'observability'];

/** What each top-level module of `src/` may import. `*` is every module but `testing`. */
export const IMPORT_RULES: Readonly<Record<string, readonly string[]>> = {
  base: [],
  'queue-client': [],
  console: ['base'],
  observability: ['base'],
  protocol: ['base'],
  raft: ['base'],
  records: ['base'],
  config: ['base'],
  native: ['records', 'base', 'observability'],
  pool: ['native', 'records', 'base', 'observability'],
  security: ['config', 'native', 'base', 'observability'],
  log: ENGINE,
  replication: ['raft', 'security', ...ENGINE],
  partition: ['replication', 'raft', ...ENGINE],
  control: [
    'delivery',
    'partition',
    'replication',
    'raft',
    'security',
    'config',
    'base',
    'observability',
  ],
  coordinator: ['partition', 'records', 'base', 'observability'],
  groups: ['coordinator', 'protocol', 'records', 'base', 'observability'],
  transactions: ['coordinator', 'partition', 'protocol', 'base', 'observability'],
  delivery: ['coordinator', 'partition', 'pool', 'protocol', ...ENGINE],
  service: [
    'protocol',
    'delivery',
    'transactions',
    'groups',
    'coordinator',
    'control',
    'partition',
    'security',
    'pool',
    'config',
    'native',
    'records',
    'base',
    'observability',
  ],
  frontend: [
    'service',
    'delivery',
    'transactions',
    'groups',
    'control',
    'partition',
    'protocol',
    'security',
    'pool',
    'config',
    'native',
    'records',
    'base',
    'observability',
  ],
  broker: ['*'],
  client: ['security', 'protocol', 'pool', 'native', 'records', 'base'],
  loadgen: ['client', 'protocol', 'native', 'records', 'base'],
  cli: [
    'queue-client',
    'loadgen',
    'client',
    'broker',
    'frontend',
    'service',
    'security',
    'config',
    'protocol',
    'pool',
    ...ENGINE,
  ],
  testing: ['broker', 'security', 'config', 'partition', ...ENGINE],
};

/** Front ends see the cluster image and the operations on it, not the controller. */
export const CONTROL_FOR_FRONT_ENDS = /^src\/control\/(image\/|operations|limits)/;

/** Pure logic: the simulator supplies its clock, randomness and disk. */
export const PURE = new RegExp(
  '^src/((raft|records|protocol|transactions)/|' +
    'control/.*placement|log/retention\\.|groups/.*state)',
);

/** node: modules that do no I/O and know no time. */
export const PURE_MODULES = new Set(['node:buffer', 'node:util']);

export type Ban = {
  readonly pattern: RegExp;
  /** Files in which the words are banned. */
  readonly within: RegExp;
  /** Files among them that may use the words: the home of the replacement. */
  readonly except?: RegExp;
  /** Looks at comments and literals, too. */
  readonly seesComments?: boolean;
  readonly instead: string;
};

export const BANS: readonly Ban[] = [
  {
    pattern: /\bMath\.random\b/g,
    within: /^src\//,
    instead: 'a Prng given from outside (base/prng.ts), so that a run repeats from its seed',
  },
  {
    pattern: /\bDate\.now\b|\bnew Date\(\)|\bperformance\.now\b|\bprocess\.hrtime\b/g,
    within: /^src\//,
    except:
      /^src\/(cli|client|console|queue-client|loadgen|observability)\/|^src\/base\/clock\.ts$/,
    instead: 'a Clock given from outside (base/clock.ts)',
  },
  {
    pattern: /\b(setTimeout|setInterval|setImmediate|queueMicrotask)\b/g,
    within: PURE,
    instead: 'tick() and a Clock from the caller',
  },
  {
    pattern: /(?<![.\w])set(Timeout|Interval)\((?![^;]*\.unref\(\))|\bsystemClock\.(after|wake)\b/g,
    within: /^src\/(broker|coordinator|delivery|frontend|groups|partition|service)\//,
    except: /^src\/broker\/node\/supervision\.ts$|\/authorize-routes\.ts$/,
    instead: "the node's clock.after, whose timers end with an in-process node",
  },
  {
    pattern: /\bnative\/(files|descriptors)\.js/g,
    within: /^src\/(coordinator|delivery|frontend|groups|partition|replication|service)\//,
    seesComments: true,
    instead: 'readAt or readRange of the host: a file of lograft/testing has no OS descriptor',
  },
  {
    pattern: /\b(async|await|Promise)\b/g,
    within: /^src\/raft\//,
    instead: 'a Ready that says what to do next; Raft is a value',
  },
  { pattern: /\bprocess\./g, within: PURE, instead: 'an argument' },
  {
    pattern: /\bprocess\.exit\b/g,
    within: /^src\//,
    except: /^src\/cli\//,
    instead: 'an error for the caller; only a command ends the process',
  },
  {
    pattern: /\bprocess\.env\b/g,
    within: /^src\//,
    except: /^src\/(cli|broker|config|observability)\//,
    instead: 'a setting (config/settings.ts)',
  },
  {
    pattern: /\beval\(|\bnew Function\(/g,
    within: /^/,
    instead: 'code',
  },
  {
    pattern: /\bcatch\s*(\([^)]*\))?\s*\{\s*\}/g,
    within: /^/,
    seesComments: true,
    instead: 'a sentence inside that says why this error does not matter',
  },
  {
    pattern: /\b(innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML)\b/g,
    within: /^src\//,
    instead: 'text nodes, so that names and values never become markup',
  },
  {
    pattern: /\bRegExp\s*\(/g,
    within: /^src\//,
    // RabbitMQ's patterns need lookahead. Both files run them under base/time-limit.ts.
    except: /^src\/(control\/image\/topology\/policies|service\/definitions\/permission-acls)\.ts$/,
    instead: 'a literal, which regular-expressions.integration.ts proves linear, or re2js',
  },
  {
    pattern: /(?<!return |: |\| )\bvoid (?![\w.#]+\.delete\()[\w(]/g,
    within: /^src\/(frontend|service)\//,
    instead: 'boundary.watch(promise), so that a rejection ends only its failure domain',
  },
  {
    pattern: /\bnew AuthorizedSend\b/g,
    within: /^src\//,
    except: /^src\/service\//,
    instead: 'a send that names its topic, or one from the service layer, so that ACLs apply',
  },
  {
    pattern: /\btest\.only\b|\.only\(/g,
    within: /^test\//,
    instead: 'npm test -- WORD: an only that is committed hides every other test',
  },
];

/** Modules that may open files. All others use the `Disk` interface, which can be simulated. */
export const MAY_IMPORT_FS = new RegExp(
  '^src/((cli|broker|config|native|observability|security/tls)/|log/disk/(node-)?disk\\.ts$|' +
    // These only close the descriptors of accepted sockets.
    'testing/(client-port|local-shards)\\.ts$)',
);

export const COLUMNS_MAX = 100;

/** Where users begin: whatever ships has to be reached from here. */
export const PRODUCT_ENTRIES =
  /^src\/((cli|console)\/main|testing\/start-cluster|queue-client\/create-client)\.tsx?$/;

/** Files that something other than an import starts. */
export const ENTRY_POINTS =
  /^src\/cli\/main\.ts$|\.(test|integration|conformance)\.ts$|^test\/run\.ts$|\/main\.ts$/;

/** What may lie at the top of the repository, besides dot files and what git ignores. */
export const TOP_LEVEL = new Set([
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'binding.gyp',
  'cluster.yml',
  'native',
  'src',
  'test',
  'bench',
  'examples',
  'docs',
  'README.md',
  'LICENSE',
  'CHANGELOG.md',
]);
export const IGNORED_TOP_LEVEL = new Set(['node_modules', 'dist', 'build', 'data']);
