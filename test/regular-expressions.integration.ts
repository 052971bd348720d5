/**
 * Proves that every regular expression in `src/` runs in linear time, so that nobody has to decide
 * which ones see a client's text. recheck analyses each one's automaton. It runs without a time
 * limit or fuzzing, so load cannot change a result. `tidy/rules.ts` bans those built at run time.
 */
import { transformSync } from 'esbuild';
import { check } from 'recheck';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { parseAst } from 'vite';
import { listFiles, readText } from './tidy/source-tree.js';

type Expression = { readonly pattern: string; readonly flags: string };

const OPERATOR_ONLY = "it checks the node's own configuration file";

/** By file, the starts of the patterns without a proof, and why they are harmless. */
const EXEMPT: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'src/cli/commands/quota.ts': { ',(?=': "it splits the command's own arguments" },
  'src/config/security-schema.ts': { '^(?!-----': OPERATOR_ONLY, '^User:(?!': OPERATOR_ONLY },
  'src/service/definitions/pattern-branches.ts': {
    '^(\\^?)': 'its input has at most 1,000 characters, and the import has a time limit',
  },
};

/** Literals, and the `pattern` keywords of JSON schemas. */
function expressionsOf(path: string, text: string): Expression[] {
  const { code } = transformSync(text, { loader: path.endsWith('.tsx') ? 'tsx' : 'ts' });
  const found: Expression[] = [];
  type Node = { regex?: Expression; key?: { name?: string }; value?: { value?: unknown } };
  const visit = (node: unknown): void => {
    if (typeof node !== 'object' || node === null) return;
    const { regex, key, value } = node as Node;
    if (regex !== undefined) found.push(regex);
    if (key?.name === 'pattern' && typeof value?.value === 'string') {
      found.push({ pattern: value.value, flags: 'u' });
    }
    for (const child of Object.values(node)) visit(child);
  };
  visit(parseAst(code));
  return found;
}

/** Null if it is proven linear. */
async function problemOf({ pattern, flags }: Expression): Promise<string | null> {
  const result = await check(pattern, flags, { checker: 'automaton', timeout: null });
  if (result.status === 'safe') return null;
  if (result.status === 'vulnerable') return result.complexity.summary;
  return `no proof (${JSON.stringify(result.error)})`;
}

test('the check finds every expression, and refuses slow and unprovable ones', async () => {
  const source = `const a = \`\${/^\\s*[^;]*x/.test(b)}\`, c = 4 / 2 / 1;
    f({ pattern: '^(a+)+$' }, /a+(?=b)/, /^a+b/i);`;
  const problems = await Promise.all(expressionsOf('x.ts', source).map(problemOf));
  assert.equal(
    problems.map((problem) => problem?.replace(/ \(.*/, '')),
    ['2nd degree polynomial', 'exponential', 'no proof', undefined],
  );
});

test('every regular expression is linear or exempt', async () => {
  const known = new Map<string, string | null>();
  const violations: string[] = [];
  const unused = new Set(Object.values(EXEMPT).flatMap((starts) => Object.keys(starts)));
  for (const path of listFiles().filter((each) => /^src\/.*\.(tsx?|[cm]js)$/.test(each))) {
    for (const expression of expressionsOf(path, readText(path))) {
      const { pattern, flags } = expression;
      const exemption = Object.keys(EXEMPT[path] ?? {}).find((start) => pattern.startsWith(start));
      if (exemption !== undefined) {
        unused.delete(exemption);
        continue;
      }
      const text = `/${pattern}/${flags}`;
      if (!known.has(text)) known.set(text, await problemOf(expression));
      if (known.get(text) !== null) violations.push(`${path}: ${text}: ${known.get(text)}`);
    }
  }
  assert.ok(known.size > 200);
  assert.equal({ violations, unused: [...unused] }, { violations: [], unused: [] });
});

test.run();
