/** A cluster.yml that matches the schema, with the origin of each value for later errors. */
import { LograftError } from '../base/errors.js';
import type { ClusterFile } from './config-schema.js';

export type Path = readonly (string | number)[];

export type ParsedClusterFile = {
  readonly value: ClusterFile;
  /** Source of the value at `path`: `file:line:column`, or the override. */
  where(path: Path): string;
};

export function invalidAt(
  parsed: ParsedClusterFile,
  path: Path,
  problem: string,
  remedy: string,
): LograftError {
  return new LograftError('CONFIG_INVALID', `${parsed.where(path)}: ${problem}`, remedy);
}

/** The path of a node's entry, or of the list if the node has none. */
export function nodePath({ value }: ParsedClusterFile, nodeId: number): Path {
  const index = value.nodes?.findLastIndex(({ id }) => id === nodeId) ?? -1;
  return index < 0 ? ['nodes'] : ['nodes', index];
}

/** The path of the key that sets a node's listen address. */
export function hostPath(parsed: ParsedClusterFile, nodeId: number): Path {
  const hasOwn = parsed.value.nodes?.some(({ id, host }) => id === nodeId && host !== undefined);
  return hasOwn ? [...nodePath(parsed, nodeId), 'host'] : ['host'];
}
