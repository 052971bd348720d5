/**
 * The JSON schema of cluster.yml, and error messages that name the key, the invalid value and the
 * allowed values. A document that passes needs no further type or range checks.
 */
import { Ajv, type ErrorObject } from 'ajv';
import Type, { type Static } from 'typebox';
import { type Unit, unitAdvice } from '../base/quantities.js';
import {
  DEFAULT_BASE_PORT,
  DEFAULT_DATA_DIR,
  DEFAULT_HOST,
  HTTP_PORT_SHIFT,
  PEER_PORT_SHIFT,
} from './defaults.js';
import { host, port, text } from './schema-fields.js';
import { ListenerAddressSchema, SECURITY_SECTIONS } from './security-schema.js';
import { INPUT_SHAPES } from './setting-aliases.js';
import type { ValueShape } from './setting-values.js';
import type { BrokerSettings } from './settings.js';

export const NODES_MAX = 99;

export const NodeSchema = Type.Object(
  {
    id: Type.Integer({ minimum: 0, maximum: 9999, description: 'Node id. Required.' }),
    host: host('Listen address. Default: the top-level `host`.'),
    advertisedHost: host('Name or address to connect to. Default: `host`, unless a wildcard.'),
    advertisedPort: port('Kafka port advertised to clients. Default: `kafkaPort`.'),
    kafkaPort: port('Port for Kafka clients. Default: `basePort + id - 1`.'),
    peerPort: port(`Port for other nodes. Default: the default Kafka port + ${PEER_PORT_SHIFT}.`),
    httpPort: port(`Port for HTTP. Default: the default Kafka port + ${HTTP_PORT_SHIFT}.`),
    rack: Type.Optional(text(249, 'Replicas of a partition are spread across racks.')),
    listeners: Type.Optional(
      Type.Unsafe<Record<string, Static<typeof ListenerAddressSchema>>>({
        type: 'object',
        additionalProperties: ListenerAddressSchema,
        description: 'By listener name: `host`, `port`, `advertisedHost` and `advertisedPort`.',
      }),
    ),
  },
  { additionalProperties: false },
);

export const DocumentSchema = Type.Object(
  {
    clusterName: Type.Optional(
      text(100, 'A label, printed by `up` and described as `cluster.name`.'),
    ),
    dataDir: Type.Optional(
      text(4096, `Data directory, relative to this file. Default: ${DEFAULT_DATA_DIR}.`),
    ),
    host: host(`Listen address of every node. Default: ${DEFAULT_HOST}.`),
    basePort: port(`Kafka port of the first node. Default: ${DEFAULT_BASE_PORT}.`),
    nodes: Type.Optional(
      Type.Array(NodeSchema, {
        minItems: 1,
        maxItems: NODES_MAX,
        expected: `a list of 1 to ${NODES_MAX} nodes, or their number`,
        description: 'A list of nodes, a list of ids (`[1, 2, 3]`) or a count. Default: 3.',
      }),
    ),
    ...SECURITY_SECTIONS,
    /** Each entry is validated separately against the settings registry. */
    settings: Type.Optional(
      Type.Unsafe<Partial<BrokerSettings>>({ type: 'object', description: 'Broker settings.' }),
    ),
  },
  { additionalProperties: false },
);

export type ClusterFile = Static<typeof DocumentSchema>;
export type NodeEntry = Static<typeof NodeSchema>;

/** A validation error. `isAboutKey` means that the key is invalid, not its value. */
export type SchemaFinding = {
  readonly path: readonly (string | number)[];
  readonly message: string;
  readonly isAboutKey: boolean;
};

/** Meta-validation and optimization are off, because compiling delays every startup. */
const ajv = new Ajv({
  allErrors: true,
  verbose: true,
  strict: true,
  meta: false,
  validateSchema: false,
  code: { optimize: false },
});
ajv.addVocabulary(['unit', 'expected']);

/** ajv compiles a schema on first use and caches it, so unused settings cost nothing. */
function errorsOf(schema: object, value: unknown): readonly ErrorObject[] {
  const validate = ajv.compile(schema);
  return validate(value) ? [] : (validate.errors ?? []);
}

/** Spares a file without security sections the time to compile them. */
const PLAIN_SCHEMA = {
  ...DocumentSchema,
  properties: Object.fromEntries(
    Object.entries(DocumentSchema.properties).filter(([key]) => !(key in SECURITY_SECTIONS)),
  ),
};

/** Sections in which an invalid value may be a secret, given in place of its file. */
const SECRET_SECTIONS = new Set<unknown>(['tls', 'peers', 'oauth', 'initialUsers']);

/** Returns the errors in schema order, settings last. Empty for a valid {@link ClusterFile}. */
export function checkClusterFile(value: unknown): readonly SchemaFinding[] {
  const isPlain = Object.keys(SECURITY_SECTIONS).every((key) => !(key in Object(value)));
  const schema = isPlain ? PLAIN_SCHEMA : DocumentSchema;
  const findings = errorsOf(schema, value).map((error) => finding(error, value));
  const settings = (value as { readonly settings?: unknown } | null)?.settings;
  if (typeof settings !== 'object' || settings === null) return findings;
  for (const [name, setting] of Object.entries(settings)) {
    const shape = shapeAt(['settings', name]);
    if (shape === undefined) findings.push(unknownKey(['settings'], name));
    else {
      for (const error of errorsOf(shape, setting)) {
        const inner = finding(error, setting);
        findings.push({ ...inner, path: ['settings', name, ...inner.path] });
      }
    }
  }
  return findings;
}

type Shape = ValueShape & {
  readonly properties?: Readonly<Record<string, Shape>>;
  readonly additionalProperties?: Shape | false;
  readonly items?: Shape;
};

const ROOT = {
  properties: { ...DocumentSchema.properties, settings: { properties: INPUT_SHAPES } },
} as unknown as Shape;

/** Keys allowed at `path` in cluster.yml; for a list, those of its entries. */
export function allowedKeys(path: readonly (string | number)[]): readonly string[] {
  const shape = shapeAt(path);
  return Object.keys((shape?.items ?? shape)?.properties ?? {});
}

/** The schema of the value at `path`; undefined for an unknown key. */
export function shapeAt(path: readonly (string | number)[]): Shape | undefined {
  return path.reduce<Shape | undefined>((shape, key) => {
    if (typeof key === 'number') return shape?.items;
    const { properties = {}, additionalProperties } = shape ?? {};
    return Object.hasOwn(properties, key) ? properties[key] : additionalProperties || undefined;
  }, ROOT);
}

/** The member of `names` closest to `name`, if it is close enough to be a typo. */
export function nearestName(
  name: string,
  names: readonly string[],
  distanceMax = Math.max(2, Math.floor(name.length / 3)),
): string | undefined {
  let best: string | undefined;
  let bestDistance = distanceMax + 1;
  for (const candidate of names) {
    const distance = editDistance(name.toLowerCase(), candidate.toLowerCase());
    if (distance < bestDistance) [best, bestDistance] = [candidate, distance];
  }
  return best;
}

function finding(error: ErrorObject, root: unknown): SchemaFinding {
  const path = pointerPath(error.instancePath, root);
  if (error.keyword === 'additionalProperties') {
    return unknownKey(path, String(error.params['additionalProperty']));
  }
  if (error.keyword === 'required') {
    const key = String(error.params['missingProperty']);
    return { path, message: `the key "${key}" is missing`, isAboutKey: false };
  }
  const bad = SECRET_SECTIONS.has(path[0])
    ? 'this value'
    : (JSON.stringify(error.data) ?? 'nothing');
  const shown = bad.length > 80 ? `${bad.slice(0, 77)}…` : bad;
  return {
    path,
    message: `${shown} is not allowed; expected ${allowed(error)}`,
    isAboutKey: false,
  };
}

function unknownKey(path: readonly (string | number)[], key: string): SchemaFinding {
  const nearest = nearestName(key, allowedKeys(path));
  const advice =
    nearest === undefined
      ? `known keys: ${shortList(allowedKeys(path))}`
      : `did you mean "${nearest}"?`;
  return { path: [...path, key], message: `unknown key; ${advice}`, isAboutKey: true };
}

function allowed(error: ErrorObject): string {
  const shape = (error.parentSchema ?? {}) as Record<string, unknown>;
  if (typeof shape['expected'] === 'string') return shape['expected'];
  if (Array.isArray(shape['enum'])) {
    return `one of ${(shape['enum'] as unknown[]).map((v) => JSON.stringify(v)).join(', ')}`;
  }
  switch (shape['type']) {
    case 'integer': {
      const advice = unitAdvice((shape['unit'] as Unit | undefined) ?? 'none');
      return `a whole number${range(shape['minimum'], shape['maximum'])}${advice}`;
    }
    case 'number':
      return `a number${range(shape['minimum'], shape['maximum'])}`;
    case 'boolean':
      return 'true or false';
    case 'string':
      return error.keyword === 'maxLength'
        ? `at most ${shape['maxLength']} characters`
        : 'a non-empty string';
    case 'array':
      return 'a list';
    default:
      return 'a mapping of keys to values';
  }
}

function range(minimum: unknown, maximum: unknown): string {
  const hasMaximum = typeof maximum === 'number' && maximum < Number.MAX_SAFE_INTEGER;
  if (!hasMaximum) return ` of at least ${String(minimum)}`;
  return ` from ${String(minimum)} to ${String(maximum)}`;
}

function shortList(names: readonly string[]): string {
  return names.length > 8 ? `${names.slice(0, 8).join(', ')}, …` : names.join(', ');
}

/** A JSON pointer as keys; list indexes become numbers, because YAML looks them up by number. */
function pointerPath(pointer: string, root: unknown): (string | number)[] {
  const path: (string | number)[] = [];
  let at = root;
  for (const part of pointer.split('/').slice(1)) {
    const key = part.replaceAll('~1', '/').replaceAll('~0', '~');
    path.push(Array.isArray(at) ? Number(key) : key);
    at = (at as Record<string, unknown> | undefined)?.[key];
  }
  return path;
}

/** Levenshtein distance, two rows. */
function editDistance(a: string, b: string): number {
  let previous = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const current = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitution = (previous[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1);
      current.push(
        Math.min(substitution, (previous[j] as number) + 1, (current[j - 1] as number) + 1),
      );
    }
    previous = current;
  }
  return previous[b.length] as number;
}
