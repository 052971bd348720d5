/** Checks the shape of a whole definitions document, so that a malformed one changes nothing. */
import { isRecord } from '../../base/checks.js';
import { LograftError } from '../../base/errors.js';
import { type Entry, invalid, tableIn, textIn, wordsIn } from './entry.js';
import { type ImportItem, skipped } from './report.js';
import {
  parseBinding,
  parseExchange,
  parsePolicy,
  parseQueue,
  parseVhost,
} from './topology-json.js';

const SECTION_ENTRIES_MAX = 100_000;
const SECTIONS = [
  ...['vhosts', 'policies', 'exchanges', 'queues', 'bindings'],
  ...['users', 'permissions', 'topic_permissions', 'parameters', 'global_parameters'],
];
/** These identify the old cluster, and configure nothing. */
const IDENTITY = [
  'internal_cluster_id',
  'cluster_name',
  'cluster_tags',
  'imported_definition_hash',
];

export type Definitions = ReturnType<typeof parseDefinitions>;

/**
 * The export of a single vhost has entries without one. They go to `targetVhost`, or else to the
 * vhost that the document names, or to `/`.
 * @throws LograftError INVALID_REQUEST
 */
export function parseDefinitions(document: unknown, targetVhost: string | undefined) {
  if (!isRecord(document) || !SECTIONS.some((section) => section in document)) {
    throw invalid('not RabbitMQ definitions: expected an object with lists such as "queues"');
  }
  const vhost = targetVhost ?? textIn(document, 'original_vhost_name', '/');
  if (targetVhost !== undefined && 'vhosts' in document) {
    throw invalid('these definitions are of a whole cluster, so they take no target vhost');
  }
  const list = <T>(section: string, parse: (entry: Entry) => T): T[] =>
    parseSection(document, section, (entry) =>
      parse({ ...entry, vhost: targetVhost ?? entry['vhost'] ?? vhost }),
    );
  const vhosts =
    'vhosts' in document ? list('vhosts', parseVhost) : [parseVhost({ ...document, name: vhost })];
  return {
    vhosts,
    policies: list('policies', parsePolicy),
    // Some tools list the predeclared exchanges and implicit bindings too.
    exchanges: list('exchanges', (each) => (each['name'] === '' ? [] : parseExchange(each))).flat(),
    queues: list('queues', parseQueue),
    bindings: list('bindings', parseBinding).filter(({ source }) => source !== ''),
    users: list('users', parseUser),
    permissions: list('permissions', (entry) => ({
      ...parseGrant(entry),
      configure: textIn(entry, 'configure'),
    })),
    topicPermissions: list('topic_permissions', (entry) => ({
      ...parseGrant(entry),
      exchange: textIn(entry, 'exchange'),
    })),
    unsupported: [
      ...list('parameters', parseParameter),
      ...list('global_parameters', (entry) => textIn(entry, 'name'))
        .filter((name) => !IDENTITY.includes(name))
        .map((name) => unsupported('global_parameters', name, 'lograft has no such parameter')),
      ...Object.entries(document)
        .filter(([name]) => ![...SECTIONS, 'limits', 'tags', 'metadata'].includes(name))
        .filter(([, value]) => typeof value === 'object' && Object.keys(value ?? {}).length > 0)
        .map(([name]) => unsupported('other', name, 'unknown section')),
    ],
  };
}

function parseSection<T>(document: Entry, section: string, parse: (entry: Entry) => T): T[] {
  const entries = document[section] ?? [];
  if (!Array.isArray(entries) || entries.length > SECTION_ENTRIES_MAX) {
    throw invalid(`"${section}" must be a list of at most ${SECTION_ENTRIES_MAX} entries`);
  }
  return entries.map((entry: unknown, index) => {
    try {
      if (!isRecord(entry)) throw invalid('expected an object');
      return parse(entry);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      throw invalid(`${section}[${index}]: ${error.message}`);
    }
  });
}

function parseUser(entry: Entry) {
  return {
    name: textIn(entry, 'name'),
    password: textIn(entry, 'password', ''),
    hash: textIn(entry, 'password_hash', ''),
    algorithm: textIn(entry, 'hashing_algorithm', 'sha256').replace('rabbit_password_hashing_', ''),
    tags: wordsIn(entry, 'tags'),
    limits: Object.keys(tableIn(entry, 'limits')),
  };
}

function parseGrant(entry: Entry) {
  const text = (field: string) => textIn(entry, field);
  return { user: text('user'), vhost: text('vhost'), write: text('write'), read: text('read') };
}

/** The value is never reported, because shovels and upstreams have passwords in their URIs. */
function parseParameter(entry: Entry): ImportItem {
  const reason = `${textIn(entry, 'component')} is not supported`;
  const vhost = textIn(entry, 'vhost');
  return { ...unsupported('parameters', textIn(entry, 'name'), reason), vhost };
}

function unsupported(section: string, name: string, reason: string): ImportItem {
  return { section, vhost: null, name, ...skipped(reason) };
}
