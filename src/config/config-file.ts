/**
 * Parses cluster.yml, applies overrides and validates the result. Each error names its file, line
 * and column, or the override that caused it. No I/O.
 */
import { type Document, isMap, isScalar, LineCounter, type Node, parseDocument, visit } from 'yaml';
import { LograftError } from '../base/errors.js';
import type { Override, Warn } from './config-overrides.js';
import {
  type ClusterFile,
  checkClusterFile,
  NODES_MAX,
  type SchemaFinding,
  shapeAt,
} from './config-schema.js';
import type { ParsedClusterFile, Path } from './config-source.js';
import { foldAliases } from './setting-aliases.js';
import { canonicalValue } from './setting-values.js';

/** Guards against exponential expansion of YAML aliases. */
const ALIASES_MAX = 100;
const FINDINGS_MAX = 10;
const NAME_KEYS = new Set<unknown>(['clusterName', 'dataDir', 'rack', 'name', 'audience']);

/** Throws CONFIG_INVALID with one line per error. `file` is used only in messages. */
export function parseClusterFile(
  file: string,
  text: string,
  overrides: readonly Override[],
  warn?: Warn,
): ParsedClusterFile {
  const lines = new LineCounter();
  const document = parseDocument(normalizeWhitespace(text), {
    lineCounter: lines,
    uniqueKeys: true,
    prettyErrors: false,
    // No process warnings: the schema rejects unusual values.
    logLevel: 'error',
  });
  const fault = document.errors[0];
  if (fault !== undefined) {
    throw invalid([`${file}:${lineAndColumn(lines, fault.pos[0])}: ${fault.message}`]);
  }
  keepNumberSources(document);
  const value = toValue(file, document);
  if ('nodes' in value) value['nodes'] = expandNodes(value['nodes']);
  const applied = new Map<string, Override>();
  for (const override of overrides) {
    const at = applyOverride(value, override);
    applied.set(JSON.stringify(at), override);
    // Errors about a node's listener refer to its mapping, which the text may lack.
    if (at[2] === 'listeners') applied.set(JSON.stringify(at.slice(0, -1)), override);
  }
  const where = (path: Path, isAboutKey = false): string => {
    const override = applied.get(JSON.stringify(path));
    if (override !== undefined) return override.label;
    return `${file}:${lineAndColumn(lines, positionOf(document, path, isAboutKey))}`;
  };
  canonicalize(value, []);
  const findings = checkClusterFile(value);
  if (findings.length > 0) {
    const messages = findings.map((finding) => {
      const isOverride = applied.has(JSON.stringify(finding.path));
      return formatFinding(finding, where(finding.path, finding.isAboutKey), isOverride);
    });
    throw invalid(messages.slice(0, FINDINGS_MAX));
  }
  const precedenceOf = (name: string): number =>
    applied.get(JSON.stringify(['settings', name]))?.precedence ?? 0;
  const checked = value as ClusterFile;
  for (const { name, winner } of foldAliases(checked.settings ?? {}, precedenceOf)) {
    warn?.(`${where(['settings', name], true)}: ${name} is ignored because ${winner} is also set`);
  }
  return { value: checked, where };
}

/**
 * The parser does not end a line at a lone CR, so a leading comment would swallow the whole file.
 * Text copied from a web page has no-break spaces in its indentation and after keys.
 */
function normalizeWhitespace(text: string): string {
  return text
    .replaceAll(/\r\n?/g, '\n')
    .replaceAll(/^[ \u00a0-]*(?:[\w.]+:[ \u00a0]*)?/gm, (start) => start.replaceAll('\u00a0', ' '));
}

/**
 * Keeps as text what YAML would misread as a number: the name in `rack: 01`, and `60.000`, which
 * may mean sixty thousand and is then refused.
 */
function keepNumberSources(document: Document.Parsed): void {
  visit(document, {
    Pair(_, { key, value }) {
      if (!isScalar(key) || !isScalar(value) || typeof value.value !== 'number') return;
      const isAmbiguous = /^\d{1,3}\.\d{3}$/.test(value.source ?? '');
      if (isAmbiguous || NAME_KEYS.has(key.value)) value.value = value.source;
    },
  });
}

/** Expands the short forms `nodes: 3` and `nodes: [1, 2, 3]`. */
function expandNodes(nodes: unknown): unknown {
  if (Array.isArray(nodes)) return nodes.map((node) => (isMapping(node) ? node : { id: node }));
  const count = canonicalValue({ type: 'integer' }, nodes);
  if (typeof count !== 'number' || !Number.isInteger(count)) return nodes;
  if (count < 1 || count > NODES_MAX) return nodes;
  return Array.from({ length: count }, (_, i) => ({ id: i + 1 }));
}

/** Returns the canonical form of the value at `path`. Mappings are converted in place. */
function canonicalize(value: unknown, path: Path): unknown {
  const shape = shapeAt(path);
  if (shape === undefined) return value;
  // A list of one word may be written without brackets.
  const isWord = typeof value === 'string' && shape.items && shape.items.type !== 'object';
  if (isWord || Array.isArray(value)) {
    return [value].flat().map((item, index) => canonicalize(item, [...path, index]));
  }
  if (!isMapping(value)) return canonicalValue(shape, value);
  for (const key of Object.keys(value)) value[key] = canonicalize(value[key], [...path, key]);
  return value;
}

function isMapping(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function toValue(file: string, document: Document.Parsed): Record<string, unknown> {
  let value: unknown;
  try {
    value = document.toJS({ maxAliasCount: ALIASES_MAX });
  } catch (error) {
    throw invalid([`${file}: ${(error as Error).message}`]);
  }
  // An empty file is a cluster with every default.
  if (value === null || value === undefined) return {};
  if (typeof value !== 'object' || Array.isArray(value)) {
    throw invalid([`${file}:1:1: expected keys such as "nodes:" and "settings:"`]);
  }
  // A key without a value also means the default.
  return Object.fromEntries(Object.entries(value).filter(([, below]) => below !== null));
}

/** Writes the override into `value` and returns its path in the document. */
function applyOverride(value: Record<string, unknown>, override: Override): Path {
  const [head, second, ...below] = override.path as [string, ...string[]];
  if (second === undefined) {
    value[head] = override.value;
    return [head];
  }
  if (head === 'settings') {
    const settings = (value['settings'] ??= {});
    // The schema reports anything else.
    if (isMapping(settings)) settings[second] = override.value;
    return ['settings', second];
  }
  const nodes = (value['nodes'] ??= [{ id: 1 }, { id: 2 }, { id: 3 }]) as Record<string, unknown>[];
  const index = Array.isArray(nodes)
    ? nodes.findIndex((n) => Number(n['id']) === Number(second))
    : -1;
  const node = nodes[index];
  if (node === undefined) throw invalid([`${override.label}: there is no node ${second}`]);
  let parent: unknown = node;
  for (const key of below.slice(0, -1)) {
    if (!isMapping(parent)) break;
    if (!Object.hasOwn(parent, key)) parent[key] = {};
    parent = parent[key];
  }
  if (isMapping(parent)) parent[below.at(-1) as string] = override.value;
  return ['nodes', index, ...below];
}

function formatFinding(finding: SchemaFinding, at: string, isOverride: boolean): string {
  // The label of an override already names its key.
  const isNamed = isOverride || finding.path.length === 0;
  return `${at}: ${isNamed ? '' : `${finding.path.join('.')}: `}${finding.message}`;
}

/** Position of a value or its key, or of the nearest ancestor that is present in the text. */
function positionOf(document: Document.Parsed, path: Path, wantsKey: boolean): number {
  for (let depth = path.length; depth > 0; depth--) {
    const upper = depth === 1 ? document.contents : document.getIn(path.slice(0, depth - 1), true);
    const node = document.getIn(path.slice(0, depth), true) as Node | undefined;
    if (!wantsKey && node?.range != null) return node.range[0];
    if (!isMap(upper)) continue;
    const pair = upper.items.find((p) => isScalar(p.key) && p.key.value === path[depth - 1]);
    const range = (pair?.key as Node | undefined)?.range;
    if (range != null) return range[0];
  }
  return 0;
}

function lineAndColumn(lines: LineCounter, position: number): string {
  const { line, col } = lines.linePos(position);
  return `${line}:${col}`;
}

function invalid(messages: readonly string[]): LograftError {
  return new LograftError('CONFIG_INVALID', messages.join('\n'));
}
