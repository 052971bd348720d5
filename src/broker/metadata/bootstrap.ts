/**
 * Determines the initial voters of the metadata group. A voter is a node id and a directory id, but
 * cluster.yml has only node ids. So at the first start the nodes exchange directory ids, and each
 * stores the complete list once:
 *
 *     quorum-voters      1 <directory id>
 *                        2 <directory id>
 *                        3 <directory id>
 *                        # checksum <16 hex digits>
 *
 * A node with a wiped disk receives the list from its peers, does not find its directory in it, and
 * stays unadmitted (`stranger`) until `lograft node replace`. It then stores the list unchanged, so
 * that it can start alone; the current voters are in the metadata log. Runs on the main thread.
 */
import { assert } from '../../base/assert.js';
import { LograftError } from '../../base/errors.js';
import type { VoterId } from '../../base/partition-key.js';
import { isResourceExhausted } from '../../base/resource-exhaustion.js';
import type { DirectoryId, NodeId } from '../../base/units.js';
import { writeChecksummedText, readChecksummedText } from '../../base/checksummed-file.js';
import { isUuidText } from '../../base/uuid.js';
import type { Disk } from '../../log/disk/disk.js';

/** Sent when a link comes up, and again once the list is complete. */
export type BootstrapMessage = {
  readonly kind: 'founding';
  /** Directory of the sender. */
  readonly directoryId: DirectoryId;
  /** The sender's stored list, or null if it has none yet. */
  readonly voters: readonly VoterId[] | null;
};

/** Rejects ids that could not be read back from the file. */
export function isBootstrapMessage(value: unknown): value is BootstrapMessage {
  const { kind, directoryId, voters } = (value ?? {}) as Readonly<Record<string, unknown>>;
  if (kind !== 'founding' || !isUuidText(directoryId)) return false;
  return voters === null || (Array.isArray(voters) && voters.length > 0 && voters.every(isVoter));
}

function isVoter(value: unknown): value is VoterId {
  const { nodeId, directoryId } = (value ?? {}) as Readonly<Record<string, unknown>>;
  return Number.isSafeInteger(nodeId) && (nodeId as number) >= 0 && isUuidText(directoryId);
}

export type BootstrapState = 'gathering' | 'founded' | 'stranger';

export type BootstrapOptions = {
  readonly self: VoterId;
  /** Node ids of the initial voters, ascending. */
  readonly voterIds: readonly NodeId[];
  readonly disk: Disk;
  readonly directory: string;
  readonly send: (to: NodeId, message: BootstrapMessage) => void;
  /** The list was corrupt and was restored from its copy. */
  readonly onRepaired?: (name: string) => void;
  /** Called once, when it is known whether this directory is a member. */
  readonly onDecided: (state: 'founded' | 'stranger') => void;
};

const FILE = 'quorum-voters';

export class Bootstrap {
  readonly #options: BootstrapOptions;
  readonly #directoryIds = new Map<NodeId, DirectoryId>();
  /** Peers that reported a different cluster id. */
  readonly #foreignPeers = new Set<NodeId>();
  #hasClusterPeer = false;
  #voters: readonly VoterId[] | null;
  #state: BootstrapState = 'gathering';

  constructor(options: BootstrapOptions) {
    this.#options = options;
    this.#voters = readVoters(options);
  }

  get state(): BootstrapState {
    return this.#state;
  }

  /** The initial voters. Valid after `onDecided`. */
  get voters(): readonly VoterId[] {
    assert(this.#voters !== null, 'bootstrap has completed');
    return this.#voters;
  }

  start(): void {
    this.#directoryIds.set(this.#options.self.nodeId, this.#options.self.directoryId);
    if (this.#voters === null) {
      this.#maybeComplete();
      return;
    }
    // Only a member has the list on disk.
    this.#complete(this.#voters);
  }

  /** Called when the controller has registered this directory, which admits a replacement disk. */
  onRegistered(): void {
    if (this.#state !== 'stranger') return;
    try {
      this.#write(this.voters);
      this.#state = 'founded';
    } catch (error) {
      // Retried with the next cluster image.
      if (!isResourceExhausted(error)) throw error;
    }
  }

  onLinkUp(nodeId: NodeId): void {
    this.#hasClusterPeer = true;
    this.#announce(nodeId);
  }

  /**
   * A peer has a different cluster id. This node is the wrong one if a majority disagrees with it
   * and no peer has agreed.
   * @throws LograftError DIRECTORY_FOREIGN
   */
  onOtherCluster(nodeId: NodeId): void {
    const { voterIds, directory } = this.#options;
    this.#foreignPeers.add(nodeId);
    if (this.#hasClusterPeer || this.#foreignPeers.size * 2 <= voterIds.length) return;
    const peers = [...this.#foreignPeers].sort().join(', ');
    throw new LograftError(
      'DIRECTORY_FOREIGN',
      `${directory} belongs to another cluster than nodes ${peers}`,
      'give this node its own data directory, or correct the addresses in cluster.yml',
    );
  }

  onMessage(from: NodeId, message: BootstrapMessage): void {
    if (this.#state !== 'gathering') return;
    if (message.voters !== null) {
      // The cluster is already bootstrapped, with this directory or with its predecessor.
      this.#decide(message.voters);
      return;
    }
    this.#directoryIds.set(from, message.directoryId);
    this.#maybeComplete();
  }

  #maybeComplete(): void {
    const { voterIds } = this.#options;
    const voters: VoterId[] = [];
    for (const nodeId of voterIds) {
      const directoryId = this.#directoryIds.get(nodeId);
      if (directoryId === undefined) return;
      voters.push({ nodeId, directoryId });
    }
    this.#decide(voters);
  }

  #decide(voters: readonly VoterId[]): void {
    const { self, onDecided } = this.#options;
    const own = voters.find(({ nodeId }) => nodeId === self.nodeId);
    // A node that is not listed was added later, and joins as a learner.
    if (own === undefined || own.directoryId === self.directoryId) {
      this.#write(voters);
      return this.#complete(voters);
    }
    this.#state = 'stranger';
    this.#voters = voters;
    onDecided(this.#state);
  }

  #complete(voters: readonly VoterId[]): void {
    const { self, voterIds, onDecided } = this.#options;
    this.#voters = voters;
    this.#state = 'founded';
    for (const nodeId of voterIds) if (nodeId !== self.nodeId) this.#announce(nodeId);
    onDecided(this.#state);
  }

  #announce(nodeId: NodeId): void {
    const { self, send } = this.#options;
    send(nodeId, { kind: 'founding', directoryId: self.directoryId, voters: this.#voters });
  }

  #write(voters: readonly VoterId[]): void {
    const { disk, directory } = this.#options;
    const text = voters.map(({ nodeId, directoryId }) => `${nodeId} ${directoryId}\n`).join('');
    writeChecksummedText(disk, directory, FILE, text);
  }
}

function readVoters(options: BootstrapOptions): readonly VoterId[] | null {
  const { disk, directory } = options;
  const path = `${directory}/${FILE}`;
  if (!disk.exists(path)) return null;
  const { text, isRepaired } = readChecksummedText(disk, directory, FILE);
  if (isRepaired) options.onRepaired?.(FILE);
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return lines.map((line) => {
    const [, nodeId, directoryId] = /^(\d+) (\S+)$/.exec(line) ?? [];
    if (!isUuidText(directoryId)) {
      throw new LograftError(
        'CORRUPT',
        `${path} has an invalid line: ${line}`,
        'copy the file from another node of the same cluster',
      );
    }
    return { nodeId: Number(nodeId), directoryId };
  });
}
