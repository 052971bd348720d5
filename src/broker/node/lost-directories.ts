/**
 * Data directories that `lograft cluster recover --accept-loss` declared lost. Together they are
 * still a majority of the old voters, so they could elect a leader that truncates newer records.
 * A node therefore never links to one, and never runs on one. Main thread.
 *
 *     lost-directories      <directory id>
 *                           <directory id>
 *                           # checksum <16 hex digits>
 *
 * The set is not in the metadata log, because it must be durable before that log has a quorum
 * again. It only grows, and peers exchange it when they connect, so later members learn it too.
 */
import { LograftError } from '../../base/errors.js';
import type { VoterId } from '../../base/partition-key.js';
import { writeChecksummedText, readChecksummedText } from '../../base/checksummed-file.js';
import { isResourceExhausted } from '../../base/resource-exhaustion.js';
import type { DirectoryId, NodeId } from '../../base/units.js';
import { isUuidText } from '../../base/uuid.js';
import type { ClusterImage } from '../../control/image/image.js';
import { votersOf } from '../../control/image/moves.js';
import type { Disk } from '../../log/disk/disk.js';
import type { BrokerConfig } from '../../config/config.js';
import { nodeDirectory } from '../../config/node-config.js';

const FILE = 'lost-directories';
/** Bounds what peers can add. A recovery adds about one id per lost node. */
const DIRECTORIES_MAX = 10_000;

export type LostDirectoriesMessage = {
  readonly kind: 'lost-directories';
  readonly ids: readonly DirectoryId[];
};

export function isLostDirectoriesMessage(value: unknown): value is LostDirectoriesMessage {
  const { kind, ids } = (value ?? {}) as Readonly<Record<string, unknown>>;
  return kind === 'lost-directories' && Array.isArray(ids) && ids.every(isUuidText);
}

export type LostDirectoriesOptions = {
  readonly disk: Disk;
  readonly config: BrokerConfig;
  /** This node's directory. */
  readonly directoryId: DirectoryId;
  readonly send: (to: NodeId, message: LostDirectoriesMessage) => void;
  readonly onChange: () => void;
};

export class LostDirectories {
  readonly #options: LostDirectoriesOptions;
  readonly #ids: Set<DirectoryId>;
  #savedCount: number;

  /** @throws LograftError DIRECTORY_FOREIGN if this node's own directory was declared lost */
  constructor(options: LostDirectoriesOptions) {
    const { disk, config, directoryId } = options;
    this.#options = options;
    this.#ids = new Set(readIds(disk, config.nodeDir));
    this.#savedCount = this.#ids.size;
    if (this.#ids.has(directoryId) || isListedByLocalNode(options)) throw lostError(config);
  }

  get ids(): readonly DirectoryId[] {
    return [...this.#ids];
  }

  /** Durable on return; throws file errors. */
  add(ids: readonly DirectoryId[]): void {
    const { disk, config, onChange } = this.#options;
    const countBefore = this.#ids.size;
    for (const id of ids) this.#ids.add(id);
    if (this.#ids.size > countBefore) onChange();
    if (this.#ids.size === this.#savedCount) return;
    writeChecksummedText(disk, config.nodeDir, FILE, `${this.ids.join('\n')}\n`);
    this.#savedCount = this.#ids.size;
  }

  sendTo(nodeId: NodeId): void {
    if (this.#ids.size > 0) this.#options.send(nodeId, { kind: 'lost-directories', ids: this.ids });
  }

  onMessage({ ids }: LostDirectoriesMessage): void {
    if (this.#ids.size + ids.length > DIRECTORIES_MAX) return;
    this.#addFromPeer(ids);
    if (ids.includes(this.#options.directoryId)) throw lostError(this.#options.config);
  }

  /**
   * A peer refused this directory as lost. Stops the node, now and at every later start: it would
   * acknowledge writes that the recovered cluster never sees.
   * @throws LograftError DIRECTORY_FOREIGN
   */
  onRefused(): never {
    this.#addFromPeer([this.#options.directoryId]);
    throw lostError(this.#options.config);
  }

  #addFromPeer(ids: readonly DirectoryId[]): void {
    try {
      this.add(ids);
    } catch (error) {
      // The ids are in force in memory, and the peer repeats them on its next connection.
      if (!isResourceExhausted(error)) throw error;
    }
  }
}

/** Every directory of these nodes that is registered, holds a replica or is among `voters`. */
export function directoriesOf(
  nodeIds: readonly NodeId[],
  image: ClusterImage,
  voters: readonly VoterId[],
): DirectoryId[] {
  const replicas = [...image.topics.values()].flatMap((topic) =>
    topic.partitions.flatMap(votersOf),
  );
  return [...voters, ...image.brokers.values(), ...replicas]
    .filter(({ nodeId }) => nodeIds.includes(nodeId))
    .map(({ directoryId }) => directoryId);
}

/** Nodes of `lograft up` share a data directory, so this works while the survivors are down. */
function isListedByLocalNode({ disk, config, directoryId }: LostDirectoriesOptions): boolean {
  const { dataDir, nodes } = config.cluster;
  return nodes.some(({ id }) => {
    try {
      return readIds(disk, nodeDirectory(dataDir, id)).includes(directoryId);
    } catch {
      // Another node's broken disk must not prevent this start. Peers still refuse the link.
      return false;
    }
  });
}

function readIds(disk: Disk, nodeDir: string): DirectoryId[] {
  if (!disk.exists(`${nodeDir}/${FILE}`)) return [];
  return readChecksummedText(disk, nodeDir, FILE).text.split('\n').filter(isUuidText);
}

function lostError({ nodeId, nodeDir }: BrokerConfig): LograftError {
  return new LograftError(
    'DIRECTORY_FOREIGN',
    `${nodeDir} was declared lost by \`lograft cluster recover\` and cannot rejoin the cluster`,
    `move it away, start node ${nodeId} with an empty directory, ` +
      `then run \`lograft node replace ${nodeId}\``,
  );
}
