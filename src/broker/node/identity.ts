/** Reads and validates the identity of a data directory, or creates it at the first start. */
import { LograftError } from '../../base/errors.js';
import { randomUuid } from '../../base/uuid.js';
import {
  checkDirectory,
  type MetaProperties,
  readMetaProperties,
  writeMetaProperties,
} from '../../control/meta-properties.js';
import type { Disk } from '../../log/disk/disk.js';
import type { BrokerConfig } from '../../config/config.js';

/** Entries that an unused directory may contain. */
const NO_DATA = /^(\.|lograft\.log$|lost\+found$)/;
/** Entries that are created with the identity, before any log. */
const NO_LOG = /^(meta\.properties|wal$)/;

/**
 * @throws LograftError DIRECTORY_FOREIGN when the directory is not this node's, CORRUPT when it has
 * lost its votes
 */
export function loadIdentity(
  disk: Disk,
  { nodeId, nodeDir }: BrokerConfig,
  onRepaired: (name: string) => void,
): MetaProperties {
  const known = readMetaProperties(disk, nodeDir, onRepaired);
  const data = disk.list(nodeDir).filter((name) => !NO_DATA.test(name));
  checkDirectory(known, { directory: nodeDir, nodeId, hasData: data.length > 0, clusterId: null });
  if (!data.includes('wal') && data.some((name) => !NO_LOG.test(name))) throw votesLost(nodeDir);
  if (known !== null) return known;
  const fresh: MetaProperties = { nodeId, directoryId: randomUuid(), clusterId: null };
  writeMetaProperties(disk, nodeDir, fresh);
  return fresh;
}

/** Binds the directory to a cluster id, permanently. */
export function joinCluster(
  disk: Disk,
  { nodeDir }: BrokerConfig,
  meta: MetaProperties,
  clusterId: string,
): MetaProperties {
  const joined = { ...meta, clusterId };
  writeMetaProperties(disk, nodeDir, joined);
  return joined;
}

/** A node that lost its votes could vote twice in one term. */
function votesLost(nodeDir: string): LograftError {
  return new LograftError(
    'CORRUPT',
    `${nodeDir} holds logs but no wal, which keeps the node's votes`,
    'restore the whole directory, or start with an empty one',
  );
}
