/**
 * `service.cluster`: a live view of all nodes, and control over the processes of a local cluster.
 * Like the status document, the view names every topic. Main thread.
 */
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import type { Access } from '../access/access.js';
import type {
  ClusterOverview,
  ElectionEvent,
  LoadOptions,
  LocalState,
  NodeAction,
  PartitionPage,
  PartitionQuery,
} from './cluster-types.js';

export type ClusterView = {
  overview(): Promise<Omit<ClusterOverview, 'local'>>;
  partitions(query: PartitionQuery): Promise<PartitionPage>;
  /** Newest first. */
  elections(): ElectionEvent[];
};

/** The processes of a loopback cluster that `lograft up` started. */
export type LocalCluster = {
  /** Null if the directory no longer describes the cluster. */
  state(): LocalState | null;
  /** A node kills or pauses itself only after `responded` has resolved. */
  act(nodeId: NodeId, action: NodeAction, responded: Promise<unknown>): Promise<void>;
  startLoad(options: LoadOptions): Promise<void>;
  stopLoad(): Promise<void>;
};

/** Loads the code on first use. */
export type LoadLocalCluster = () => Promise<LocalCluster>;

export type ClusterBackend = {
  readonly view: ClusterView;
  readonly local: LoadLocalCluster | null;
};

export class ClusterService {
  readonly #backend: ClusterBackend;
  readonly #access: Access;

  constructor(backend: ClusterBackend, access: Access) {
    this.#backend = backend;
    this.#access = access;
  }

  async overview(): Promise<ClusterOverview> {
    const overview = await this.#view().overview();
    const local = this.#access.allows('ALTER', 'CLUSTER') ? await this.#backend.local?.() : null;
    return { ...overview, local: local?.state() ?? null };
  }

  async partitions(query: PartitionQuery): Promise<PartitionPage> {
    return this.#view().partitions(query);
  }

  elections(): ElectionEvent[] {
    return this.#view().elections();
  }

  /** Throws CONFIG_INVALID on any other cluster. */
  async local(): Promise<LocalCluster> {
    this.#access.require('ALTER', 'CLUSTER');
    if (this.#backend.local !== null) return this.#backend.local();
    throw new LograftError(
      'CONFIG_INVALID',
      'this needs a cluster that `lograft up` started on loopback addresses',
    );
  }

  #view(): ClusterView {
    this.#access.require('DESCRIBE', 'CLUSTER');
    return this.#backend.view;
  }
}
