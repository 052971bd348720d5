/** Validates the options of `startCluster`. JavaScript callers can pass anything. */
import { inspect } from 'node:util';
import { LograftError } from '../base/errors.js';
import type { ClusterOptions } from './public-types.js';

const SECTION_NAMES = ['listeners', 'tls', 'peers', 'oauth', 'authorization', 'initialUsers'];
const OPTION_NAMES = ['nodes', 'port', 'settings', 'onLog', 'racks', ...SECTION_NAMES];
const NODES_MAX = 9;
const RACK_LENGTH_MAX = 249;
const PORT_MAX = 65_535;

/**
 * Returns the options with their defaults.
 * @throws LograftError CONFIG_INVALID naming the option
 */
export function completeOptions(options: ClusterOptions) {
  if (!isRecord(options)) throw invalid('options', options, 'give an object such as { nodes: 3 }');
  for (const name of Object.keys(options)) {
    if (OPTION_NAMES.includes(name)) continue;
    // Test runners print the message but not the hint.
    throw new LograftError(
      'CONFIG_INVALID',
      `startCluster has no option ${inspect(name)}; the options are ${OPTION_NAMES.join(', ')}`,
      "broker settings go under settings: { 'num.partitions': 6 }",
    );
  }
  const { nodes = 3, port = 0, settings = {}, onLog, racks, ...sections } = options;
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > NODES_MAX) {
    throw invalid('nodes', nodes, `a test cluster has 1 to ${NODES_MAX} nodes`);
  }
  if (!Number.isInteger(port) || port < 0 || port + nodes - 1 > PORT_MAX) {
    throw invalid('port', port, `give 0 for any free ports, or one up to ${PORT_MAX}`);
  }
  if (!isRecord(settings)) {
    throw invalid('settings', settings, "give an object such as { 'num.partitions': 6 }");
  }
  if (onLog !== undefined && typeof onLog !== 'function') {
    throw invalid('onLog', onLog, 'give a function');
  }
  if (racks !== undefined && !isRackList(racks, nodes)) {
    const hint = `give one name per node (${nodes}), of 1 to ${RACK_LENGTH_MAX} characters`;
    throw invalid('racks', racks, hint);
  }
  return { nodes, port, settings, onLog, racks: [...(racks ?? [])], sections };
}

function isRackList(racks: unknown, nodes: number): boolean {
  if (!Array.isArray(racks) || racks.length !== nodes) return false;
  return racks.every(
    (rack) => typeof rack === 'string' && rack !== '' && rack.length <= RACK_LENGTH_MAX,
  );
}

/** False for arrays and maps. Works for objects of another `vm` context, such as Jest's. */
function isRecord(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !(Symbol.iterator in value);
}

function invalid(name: string, value: unknown, hint: string): LograftError {
  return new LograftError('CONFIG_INVALID', `${name} is ${inspect(value)}`, hint);
}
