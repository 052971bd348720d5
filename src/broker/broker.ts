/**
 * The composition root of a broker. The main thread accepts connections, runs the metadata group,
 * sends the cluster image to the shards and announces partition leaders to the other nodes.
 *
 *     starting ──bootstrapped──▶ metadata group ──registered, shards reconciled──▶ running
 *        └──── this directory is not an initial voter's ────▶ unadmitted (`stranger`)
 */
import type { TimerClock, CancelTimer } from '../base/clock.js';
import { failStop } from '../base/fail-stop.js';
import { explainFullDisk } from '../base/full-disk.js';
import type { VoterId } from '../base/partition-key.js';
import { PEER_OUTBOUND_BYTES_MAX } from '../base/limits.js';
import { Prng } from '../base/prng.js';
import { isCausedByNoSpace } from '../base/resource-exhaustion.js';
import { LEADER_NONE, type NodeId } from '../base/units.js';
import { randomUuid } from '../base/uuid.js';
import type { ControlEvents, ControlPlane } from '../control/control-plane.js';
import { isControlMessage } from '../control/message-check.js';
import type { MetaProperties } from '../control/meta-properties.js';
import { Wal } from '../log/wal/state/wal.js';
import type { WriteBehind } from '../log/disk/write-behind.js';
import type { SocketHandler, Sockets } from '../native/sockets.js';
import type { ThreadLogger } from '../observability/logger.js';
import { LoopMeter } from '../observability/loop-meter.js';
import type { CoordinatorFault } from '../coordinator/supervision.js';
import { errorReporter, type ReportError } from '../observability/contained-errors.js';
import { Repairs } from '../observability/repairs.js';
import { ShardCounters } from '../observability/shard-counters.js';
import { isForwardMessage } from '../partition/routing/forward-messages.js';
import type { MainLinkForwarding } from '../partition/routing/main-link-forwarding.js';
import {
  type PeerHello,
  MAIN_SHARD,
  type RefusalReason,
} from '../replication/transport/peer-frame.js';
import { HostResolver } from '../replication/transport/host-resolver.js';
import { DEFAULT_PEER_TUNING } from '../replication/transport/link-ports.js';
import { PeerLinks } from '../replication/transport/peer-links.js';
import { PEER_VERSIONS } from '../replication/transport/peer-version.js';
import { tasksOf } from '../service/tasks.js';
import { type AdminTarget, runAdminCommand } from './admin/admin-commands.js';
import { withListenAddresses } from '../config/addresses.js';
import { peersOf } from '../config/node-config.js';
import type { BrokerConfig } from '../config/config.js';
import { requestFromController } from './metadata/controller-requests.js';
import { DiskSpaceMonitor, isDiskSpaceMessage } from './node/disk-space.js';
import { Bootstrap, isBootstrapMessage } from './metadata/bootstrap.js';
import { Acceptor } from './routing/acceptor.js';
import { ClientDrain, isDrainingMessage } from './node/client-drain.js';
import { ControlledShutdown, isClosingMessage } from './node/controlled-shutdown.js';
import { MetadataWaiters } from './shard/metadata-waiters.js';
import { startMainBackend } from './routing/main-backend.js';
import { joinCluster, loadIdentity } from './node/identity.js';
import { peerTuning, replicationTuning, TICK_MS } from './runtime/tuning.js';
import { LeaderBalancer } from './node/leader-balancer.js';
import { describeLogDir } from './admin/log-dir.js';
import {
  directoriesOf,
  isLostDirectoriesMessage,
  LostDirectories,
} from './node/lost-directories.js';
import { type Machine, thisMachine } from './runtime/machine.js';
import { InitialUsers } from './metadata/initial-users.js';
import { MetadataGroup } from './metadata/metadata-group.js';
import { ClusterMonitor, type ClusterMonitorOptions } from './monitor/cluster-monitor.js';
import { isElectionsMessage } from './monitor/election-timeline.js';
import { type NodeDirectory, openNodeDirectory } from './node/node-directory.js';
import {
  type NodeState,
  nodeStatus,
  type StartupProgress,
  unloadedReasons,
  unreadyReasons,
} from './admin/node-status.js';
import { ProducerIds } from './metadata/producer-ids.js';
import { Readiness } from './node/readiness.js';
import { reportWalRepairs } from './shard/repair-calls.js';
import { recoverWals } from './node/recover-wals.js';
import { type ShardPool, type StartShards, startShards } from './shard/shard-pool.js';
import { StableNodes } from './node/stable-nodes.js';
import type { MeteredDisk } from './runtime/metered-disk.js';
import type {
  ControlCall,
  StatusCall,
  MainNotices,
  ShardStatus,
  ShardNotices,
} from './runtime/thread-messages.js';
import { loadPeerSecurity, type ThreadPeerSecurity } from './runtime/peer-security.js';
import { startTicks } from './runtime/ticker.js';
import { TurnLoop } from './runtime/turn-loop.js';
import { serveMainDirectory } from './routing/connection-directory.js';
import { MainFrontEnds } from './routing/main-front-ends.js';
import type { LoadLocalCluster } from '../service/cluster/cluster-service.js';
import { MainService } from '../service/service.js';
import { packageVersion } from '../config/package-version.js';
import { loadNodeTls, type NodeTls } from './runtime/node-tls.js';
import { EMPTY_IMAGE } from '../control/image/image.js';
import { FEATURE_LEVEL_START_RESERVE } from '../control/image/records.js';
import { StartReserve } from './node/start-reserve.js';
import { NodeUsers } from './authentication/node-users.js';
import { startupUsers } from './authentication/startup-users.js';
import { newUsageMemory } from '../security/quota/usage-table.js';

export type RunningBroker = {
  /** Registered, and every partition that it holds has a leader. */
  readonly isReady: boolean;
  /** This node's view of the cluster; null while it starts. */
  readonly known: Pick<ControlPlane, 'image' | 'leaders'> | null;
  /** The status document as JSON, with the addresses of `listener` or else the primary ones. */
  status(listener: string): Promise<string>;
  progress(): Promise<StartupProgress>;
  readonly reportError: ReportError;
  /** Precedes a planned `close`: serves on while clients move away, for a bounded time. */
  drain(signal?: AbortSignal): Promise<void>;
  /** Transfers leadership, closes every log cleanly and stops the threads. */
  close(): Promise<void>;
  /** For killing an in-process node: these connections are outside its socket layer. */
  dropMainClients(): void;
};

/** The dependencies that an in-process test cluster replaces. */
export type BrokerParts = {
  readonly machine: Machine;
  readonly openDirectory: typeof openNodeDirectory;
  readonly startShards: StartShards;
  /** Only for a node of a loopback cluster of `lograft up`. */
  readonly localCluster?: LoadLocalCluster | null;
};

const REAL_PARTS: BrokerParts = {
  machine: thisMachine,
  openDirectory: openNodeDirectory,
  startShards,
};

/**
 * Starts a broker on its directory and ports; resolves when it listens. It becomes ready by itself.
 * @throws LograftError DIRECTORY_LOCKED, DIRECTORY_FOREIGN, ADDRESS_IN_USE, STORAGE_FAILED,
 * STORAGE_FULL
 */
export async function startBroker(
  config: BrokerConfig,
  replaced: Partial<BrokerParts> = {},
): Promise<RunningBroker> {
  const parts = { ...REAL_PARTS, ...replaced };
  const node = await withListenAddresses(config.node);
  const tls = await loadNodeTls(config);
  const initialUsers = await InitialUsers.load(config.cluster.security.initialUsers);
  let directory: NodeDirectory | undefined;
  try {
    directory = parts.openDirectory(config.nodeDir);
    return new Broker({ ...config, node }, directory, initialUsers, parts, tls);
  } catch (error) {
    // No partition has been opened yet, so the previous shutdown still counts as clean.
    if (directory?.isCleanStop === true) directory.markClean();
    directory?.release();
    throw explainFullDisk(error, config.nodeDir);
  }
}

/** This WAL holds only the terms, votes and control entries of the metadata group. */
const MAIN_WAL_BYTES = 1 << 20;

class Broker implements RunningBroker {
  readonly #config: BrokerConfig;
  readonly #parts: BrokerParts;
  readonly #tls: NodeTls | null;
  readonly #directory: NodeDirectory;
  readonly #logger: ThreadLogger;
  readonly #metered: MeteredDisk;
  readonly #disk: WriteBehind;
  readonly #reserve: StartReserve;
  readonly #counters: ShardCounters;
  readonly reportError: ReportError;
  readonly #loop: LoopMeter;
  readonly #repairs: Repairs;
  /** By shard. */
  readonly #coordinatorFaults = new Map<number, readonly CoordinatorFault[]>();
  readonly #reportIdentityRepair = (detail: string): void =>
    this.#repairs.record({ what: 'identity', detail });
  readonly #quotaUsage = newUsageMemory();
  readonly #incarnation = randomUuid();
  readonly #random = new Prng(crypto.getRandomValues(new Uint32Array(1))[0] as number);
  #meta: MetaProperties;
  readonly #sockets: Sockets;
  readonly #peerSecurity: ThreadPeerSecurity;
  readonly #links: PeerLinks;
  readonly #acceptor: Acceptor;
  readonly #frontEnds: MainFrontEnds;
  readonly #forwarding: MainLinkForwarding;
  readonly #shards: ShardPool;
  readonly #shutdown: ControlledShutdown;
  readonly #clientDrain: ClientDrain;
  readonly #lost: LostDirectories;
  readonly #bootstrap: Bootstrap;
  readonly #producerIds: ProducerIds;
  readonly #waiters: MetadataWaiters;
  readonly #steady: StableNodes;
  readonly #balancer: LeaderBalancer;
  readonly #diskSpace: DiskSpaceMonitor;
  readonly #monitor: ClusterMonitor;
  readonly #turn: TurnLoop;
  readonly #initialUsers: InitialUsers;
  readonly #readiness: Readiness;
  readonly #wal: Wal;
  readonly #stopTicks: CancelTimer;
  readonly #users = new NodeUsers({
    image: () => this.#control?.image ?? EMPTY_IMAGE,
    isCurrent: () => this.#control?.registration === 'registered',
  });
  #metadata: MetadataGroup | null = null;

  constructor(
    config: BrokerConfig,
    directory: NodeDirectory,
    users: InitialUsers,
    parts: BrokerParts,
    tls: NodeTls | null,
  ) {
    this.#config = config;
    this.#parts = parts;
    this.#initialUsers = users;
    this.#tls = tls;
    const { machine } = parts;
    const clock = this.#clock;
    this.#directory = directory;
    const { nodeId, cluster, node } = config;
    const { 'num.shards': shards } = cluster.settings;
    this.#logger = machine.logger({ node: nodeId }, cluster.settings['log.level']);
    this.#counters = new ShardCounters(cluster.settings['metrics.topics.max']);
    this.reportError = errorReporter(clock, this.#logger, this.#counters);
    this.#peerSecurity = loadPeerSecurity(config, clock, this.#logger, this.#counters);
    this.#loop = new LoopMeter(this.#counters);
    this.#metered = machine.disk(this.#counters, this.#logger);
    this.#disk = this.#metered.disk;
    const freeBytesMin = cluster.settings['log.free.bytes.min'];
    this.#reserve = new StartReserve(this.#disk, config.nodeDir, freeBytesMin);
    this.#repairs = new Repairs(clock, this.#logger, this.#counters);
    this.#meta = loadIdentity(this.#disk, config, this.#reportIdentityRepair);
    this.#lost = this.#openLostDirectories();
    this.#turn = new TurnLoop({
      clock,
      pauseMs: replicationTuning(cluster.settings).raft.electionTicksMin * TICK_MS,
      onPause: (elapsedMs) => this.#onPause(elapsedMs),
      onEnd: () => this.#drain(),
    });
    this.#producerIds = new ProducerIds(nodeId);
    this.#readiness = new Readiness(nodeId, shards, clock, () => {
      this.#logger.info({ uptimeMs: Math.round(process.uptime() * 1_000) }, 'ready');
    });
    this.#wal = this.#openWal();
    this.#sockets = this.#makeSockets();
    this.#links = this.#makeLinks();
    this.#acceptor = this.#makeAcceptor(shards);
    this.#config = { ...config, node: this.#listen(node) };
    this.#shards = this.#startShards(shards, this.#recoverWals(shards));
    this.#fenceLostDirectories();
    this.#waiters = new MetadataWaiters(clock);
    this.#monitor = this.#makeMonitor(() => backend.rpc);
    const { forwarding, backend } = this.#startBackend();
    this.#forwarding = forwarding;
    this.#frontEnds = new MainFrontEnds(machine.frontEnds, clock, {
      config: this.#config,
      logger: this.#logger,
      version: packageVersion(),
      tasks: tasksOf(backend),
      service: (session) => new MainService(backend, session),
    });
    serveMainDirectory(backend, this.#shards.links, this.#frontEnds);
    this.#diskSpace = this.#makeDiskSpace();
    this.#steady = new StableNodes(clock);
    this.#balancer = this.#makeBalancer();
    this.#shutdown = new ControlledShutdown({
      self: nodeId,
      clock,
      links: this.#links,
      shards: this.#shards,
      steady: this.#steady,
    });
    this.#clientDrain = this.#makeClientDrain();
    this.#bootstrap = this.#makeBootstrap();
    this.#setPeers(peersOf(config, shards));
    this.#bootstrap.start();
    if (this.#metadata === null) this.#publishStartupUsers();
    this.#stopTicks = startTicks({
      clock,
      turn: this.#turn,
      meter: this.#loop,
      onTick: () => this.#tick(),
      isIdle: () => this.isReady && this.#links.isFullyConnected,
    });
    this.#logListening();
  }

  #setPeers(peers: ShardNotices['peers']): void {
    this.#links.setPeers(peers);
    this.#notifyShards('peers', peers);
  }

  #logListening(): void {
    const { kafkaPort, peerPort } = this.#config.node;
    this.#logger.info({ directoryId: this.#meta.directoryId, kafkaPort, peerPort }, 'listening');
    const advice = this.#parts.machine.mountWarningFor(this.#config.nodeDir);
    if (advice !== null) this.#logger.warn({ directory: this.#config.nodeDir }, advice);
  }

  #makeBalancer(): LeaderBalancer {
    return new LeaderBalancer({
      self: this.#config.nodeId,
      clock: this.#clock,
      settings: this.#config.cluster.settings,
      steady: this.#steady,
      hasFreeSpace: (id) => !this.#diskSpace.isLow(id),
      transfer: (transfer) => this.#notifyShards('transfer', transfer),
    });
  }

  #makeBootstrap(): Bootstrap {
    const { nodeDir, cluster } = this.#config;
    return new Bootstrap({
      self: this.#self,
      voterIds: cluster.voters,
      disk: this.#disk,
      directory: nodeDir,
      send: (to, message) => this.#links.sendControl(to, message),
      onRepaired: this.#reportIdentityRepair,
      onDecided: (state) => this.#onBootstrapped(state),
    });
  }

  #makeClientDrain(): ClientDrain {
    return new ClientDrain({
      self: this.#config.nodeId,
      clock: this.#clock,
      logger: this.#logger,
      links: this.#links,
      shards: this.#shards,
      drainMs: this.#config.cluster.settings['controlled.shutdown.drain.ms'],
      control: () => this.#control,
      liveNodes: () => this.#shutdown.successors(this.#metadata),
    });
  }

  #openWal(): Wal {
    const { nodeDir, cluster } = this.#config;
    const fileBytes = Math.min(MAIN_WAL_BYTES, cluster.settings['log.wal.file.bytes']);
    const wal = Wal.open({ disk: this.#disk, directory: `${nodeDir}/wal/main`, fileBytes });
    reportWalRepairs(wal, this.#repairs);
    return wal;
  }

  #openLostDirectories(): LostDirectories {
    return new LostDirectories({
      disk: this.#disk,
      config: this.#config,
      directoryId: this.#meta.directoryId,
      send: (to, message) => this.#links.sendControl(to, message),
      onChange: () => this.#fenceLostDirectories(),
    });
  }

  #fenceLostDirectories(): void {
    const { ids } = this.#lost;
    this.#links.setLostDirectories(ids);
    this.#notifyShards('lost-directories', ids);
    for (const nodeId of this.#links.linked()) this.#lost.sendTo(nodeId);
  }

  #makeMonitor(rpc: ClusterMonitorOptions['rpc']): ClusterMonitor {
    return new ClusterMonitor({
      self: this.#config.nodeId,
      clock: this.#clock,
      shards: this.#shards,
      counters: this.#counters,
      links: this.#links,
      rpc,
      control: () => this.#control,
      isDiskLow: (nodeId) => this.#diskSpace.isLow(nodeId),
    });
  }

  #makeDiskSpace(): DiskSpaceMonitor {
    const { nodeId, nodeDir, cluster } = this.#config;
    return new DiskSpaceMonitor({
      self: nodeId,
      freeBytesMin: cluster.settings['log.free.bytes.min'],
      freeBytes: () => this.#disk.freeBytes(nodeDir),
      versionOf: (peer) => this.#links.controlVersion(peer),
      send: (to, message) => this.#links.sendControl(to, message),
      onChange: (low) => this.#notifyShards('low-disks', low),
    });
  }

  get isReady(): boolean {
    return this.#readiness.isReady;
  }

  get known(): Pick<ControlPlane, 'image' | 'leaders'> | null {
    return this.#control;
  }

  dropMainClients(): void {
    this.#frontEnds.destroy();
  }

  drain(signal?: AbortSignal): Promise<void> {
    return this.#clientDrain.run(signal);
  }

  async close(): Promise<void> {
    this.#logger.info({}, 'closing');
    this.#readiness.close(this.#control);
    this.#acceptor.close();
    await this.#frontEnds.close();
    await this.#shutdown.run(this.#metadata);
    this.#stopTicks();
    const closedCleanly = await this.#shards.requestAll('close', null);
    const hasMetadataFailed = this.#metadata?.log.failure != null;
    this.#metadata?.close();
    this.#links.close();
    this.#sockets.destroy();
    this.#wal.closeCleanly();
    await this.#metered.shutDown();
    const areShardsClean = closedCleanly.every((isClean) => isClean === true);
    if (areShardsClean && !hasMetadataFailed) this.#directory.markClean();
    await this.#shards.close();
    this.#directory.release();
    this.#logger.info({}, 'closed');
  }

  get #clock(): TimerClock {
    return this.#parts.machine.clock;
  }

  get #self(): VoterId {
    return { nodeId: this.#config.nodeId, directoryId: this.#meta.directoryId };
  }

  get #control(): ControlPlane | null {
    return this.#metadata?.control ?? null;
  }

  #makeSockets(): Sockets {
    const { frameBytesMax } = DEFAULT_PEER_TUNING;
    const handler = this.#socketHandler();
    const options = { frameBytesMax, outboundBytesMax: PEER_OUTBOUND_BYTES_MAX, handler };
    return this.#parts.machine.sockets(options, this.#tls?.thread);
  }

  #socketHandler(): SocketHandler {
    return {
      onFrame: (connId, bytes, start, length) => {
        this.#turn.begin();
        const { peers } = this.#acceptor;
        if (peers.owns(connId)) peers.onFrame(connId, bytes, start, length);
        else this.#links.onFrame(connId, bytes, start, length);
      },
      onTurnEnd: () => this.#turn.end(),
      onOpened: (connId) => {
        if (this.#links.owns(connId)) this.#links.onOpened(connId);
        else this.#acceptor.peers.onOpened(connId);
      },
      onAccepted: (fd, listenerId) => this.#acceptor.onAccepted(fd, listenerId),
      onClosed: (connId, reason) => {
        this.#acceptor.peers.onClosed(connId);
        this.#links.onClosed(connId, reason);
      },
      onDrained: (connId) => this.#links.onDrained(connId),
    };
  }

  #onPause(elapsedMs: number): void {
    if (!this.#links.wasStallAnnounced(elapsedMs, TICK_MS))
      this.#metadata?.replica.resumedAfterPause();
  }

  #drain(): void {
    this.#metadata?.turn();
    this.#disk.endTurn();
    if (this.#control !== null && !this.isReady) this.#updateReadiness(this.#control);
    this.#links.flush();
  }

  #tick(): void {
    this.#links.tick();
    this.#acceptor.tick();
    this.#wal.tick();
    this.#diskSpace.tick();
    this.#monitor.tick();
    if (this.#tls?.certificates.poll(this.#logger)) {
      this.#tls.thread.update(this.#tls.certificates.material);
      this.#notifyShards('tls', this.#tls.certificates.material);
    }
    this.#forwarding.tick();
    this.#metadata?.tick();
    if (this.#control !== null) {
      this.#balancer.tick(this.#control.image, this.#control.leaders);
      this.#updateReadiness(this.#control);
      if (this.#readiness.isComplete) this.#directory.clearLossMarkers();
      this.#tickReserve(this.#control);
    }
  }

  #tickReserve({ image }: ControlPlane): void {
    // No topic can be deleted until the metadata log has recovered, which takes space.
    if (isCausedByNoSpace(this.#metadata?.log.failure)) this.#reserve.release();
    else if (image.featureLevel >= FEATURE_LEVEL_START_RESERVE) this.#reserve.tick();
  }

  #updateReadiness(control: ControlPlane): void {
    const isWaiting = this.#initialUsers.poll(control, this.#logger);
    if (!isWaiting) this.#readiness.update(control);
  }

  #makeLinks(): PeerLinks {
    return new PeerLinks({
      self: this.#hello(),
      security: this.#peerSecurity,
      sockets: this.#sockets,
      random: this.#random.fork(),
      resolver: new HostResolver(this.#logger),
      registeredEndpoint: (nodeId) => this.#control?.image.brokers.get(nodeId)?.peer,
      logger: this.#logger,
      beacon: this.#parts.machine.stallBeacon?.(),
      tuning: peerTuning(this.#config.cluster.settings),
      wantTurn: () => this.#turn.schedule(),
      handler: {
        onMessage: (_group, message, bytes, start) => {
          this.#metadata?.replica.receive(message, bytes, start);
        },
        onControl: (from, message) => this.#onControl(from, message),
        onLinkUp: (peer) => {
          this.#logger.info({ peer }, 'peer up');
          this.#lost.sendTo(peer);
          this.#bootstrap.onLinkUp(peer);
          this.#diskSpace.onLinkUp(peer);
          this.#monitor.timeline.onLinkUp(peer);
          this.#metadata?.replica.onLinkUp(peer);
          this.#control?.onLinkUp(peer);
        },
        onLinkDown: (peer, reason) => {
          this.#logger.info({ peer, reason }, 'peer down');
          this.#shutdown.onLinkDown(peer);
          this.#clientDrain.onLinkDown(peer);
          this.#diskSpace.onLinkDown(peer);
          this.#forwarding.onLinkDown(peer);
          this.#metadata?.replica.onLinkDown(peer);
          this.#control?.onLinkDown(peer);
        },
        onLinkSilent: (peer, ticks) => {
          this.#logger.info({ peer, ticks }, 'peer silent');
          this.#metadata?.replica.onLinkSilent(peer, ticks);
        },
        onPeerStalled: (peer) => {
          this.#metadata?.replica.onPeerStalled(peer);
          this.#control?.onPeerStalled(peer);
        },
        onLinkReady: (peer) => this.#metadata?.replica.onLinkUp(peer),
        onRefused: (peer, reason) => this.#onRefused(peer, reason),
      },
    });
  }

  /** Returns the node with the ports that it is bound to. */
  #listen(node: BrokerConfig['node']): BrokerConfig['node'] {
    this.#acceptor.listenForPeers(node);
    return { ...node, listeners: this.#acceptor.listenForClients(node.listeners) };
  }

  #makeAcceptor(shards: number): Acceptor {
    return new Acceptor({
      sockets: this.#sockets,
      logger: this.#logger,
      shards,
      self: () => this.#hello(),
      peerSecurity: this.#peerSecurity,
      // All threads load together, so an upgrade of the files cannot leave only some without code.
      onFirstClient: ({ protocol }) => {
        this.#frontEnds.load(protocol);
        this.#notifyShards('load-front-end', protocol);
      },
      clientToShard: (shard, fd, listener) => this.#notifyShard(shard, 'client', { fd, listener }),
      peerToShard: (shard, fd, opening, leftover) =>
        this.#notifyShard(shard, 'peer', { fd, opening, leftover }),
      peerToMain: (connId, opening) => this.#links.accept(connId, opening),
      onPeerRefused: ({ nodeId }, reason) => this.#onRefused(nodeId, reason),
    });
  }

  #startBackend(): ReturnType<typeof startMainBackend> {
    return startMainBackend({
      waiters: this.#waiters,
      config: this.#config,
      logger: this.#logger,
      clock: this.#clock,
      certificates: () => this.#tls?.certificates.status,
      connections: () => this.#frontEnds.connections,
      relays: () => this.#links.relayStatus(),
      incarnation: this.#incarnation,
      shards: this.#shards,
      reportError: this.reportError,
      counters: this.#counters,
      loop: this.#loop,
      quotaUsage: this.#quotaUsage,
      users: this.#users,
      cluster: { view: this.#monitor, local: this.#parts.localCluster ?? null },
      control: () => this.#control,
      status: (listener) => this.status(listener),
      isDiskLow: (nodeId) => this.#diskSpace.isLow(nodeId),
      unready: () => {
        if (this.#clientDrain.isWaiting) return ['stopping: its clients are moving to other nodes'];
        if (!this.#readiness.isReady) return unreadyReasons(this.#state());
        if (this.#readiness.isIsolated) return ['this node is not in contact with a quorum'];
        return unloadedReasons(this.#faults());
      },
      send: (to, message, bytes) => this.#links.sendControl(to, message, bytes),
    });
  }

  /** Either side refused the peer connection. */
  #onRefused(peer: NodeId, reason: RefusalReason): void {
    this.#logger.warn({ peer, reason }, 'link refused');
    if (reason === 'other-cluster') this.#bootstrap.onOtherCluster(peer);
    if (reason === 'lost-directory') this.#lost.onRefused();
    if (reason === 'copied-directory') {
      const { directoryId } = this.#meta;
      this.#logger.error({ directoryId }, 'another process runs on a copy of this directory');
    }
  }

  #hello(): PeerHello {
    const shards = this.#config.cluster.settings['num.shards'];
    const ends = { incarnation: this.#incarnation, shard: MAIN_SHARD, shards };
    return { versions: PEER_VERSIONS, ...this.#meta, ...ends };
  }

  #recoverWals(shards: number): boolean {
    const { nodeDir, cluster } = this.#config;
    const isDamaged = recoverWals({
      disk: this.#disk,
      nodeDir,
      shards,
      fileBytes: cluster.settings['log.wal.file.bytes'],
      isCleanStop: this.#directory.isCleanStop,
      logger: this.#logger,
    });
    if (isDamaged) this.#directory.noteBatchesLost();
    return this.#directory.areBatchesLost;
  }

  #startShards(count: number, areBatchesLost: boolean): ShardPool {
    const { clusterId, directoryId } = this.#meta;
    const { isCleanStop, isPageCacheLost } = this.#directory;
    const common = {
      config: this.#config,
      clusterId,
      directoryId,
      incarnation: this.#incarnation,
      isCleanStop,
      isPageCacheLost,
      areBatchesLost,
      quotaUsage: this.#quotaUsage,
      tls: this.#tls?.certificates.material,
    };
    const onDeath = (error: Error): never => {
      // Exit the process, so that other nodes elect new leaders for the dead shard's partitions.
      throw failStop(error);
    };
    const pool = this.#parts.startShards(count, common, onDeath, this.#tls?.thread);
    for (const link of pool.links) {
      link.reportError = this.reportError;
      const on = <N extends keyof MainNotices>(name: N, take: (n: MainNotices[N]) => void): void =>
        link.onNotice(name, (payload) => take(payload as MainNotices[N]));
      on('client', (client) => this.#frontEnds.adopt(client));
      on('leadership', (updates) => this.#control?.announceLeaders(updates));
      on('coordinator-faults', ({ shard, faults }) => this.#coordinatorFaults.set(shard, faults));
      on('reconciled', ({ shard, offset, unopened }) => {
        this.#control?.setReconciled(this.#readiness.shardReconciled(shard, offset, unopened));
        this.#turn.schedule();
      });
      const serve = (name: string, work: (payload: unknown) => Promise<unknown>): void =>
        link.onRequest(name, work);
      serve('control', (call) =>
        requestFromController(this.#control, this.#clock, call as ControlCall),
      );
      serve('producer-id', () => this.#producerIds.next(this.#control));
      serve('status', (listener) => this.status(listener as string));
      serve('log-dir', async () => {
        const { nodeDir } = this.#config;
        const capacity = await this.#parts.machine.capacityOf?.(nodeDir);
        return describeLogDir(nodeDir, await this.#shardStatuses(), capacity);
      });
      serve('admin', (text) => runAdminCommand(this.#adminTarget, text as string));
    }
    return pool;
  }

  #notifyShards<N extends keyof ShardNotices>(name: N, notice: ShardNotices[N]): void {
    this.#shards.notifyAll(name, notice);
  }

  #notifyShard<N extends keyof ShardNotices>(
    shard: number,
    name: N,
    notice: ShardNotices[N],
  ): void {
    this.#shards.links[shard]?.notify(name, notice);
  }

  get #adminTarget(): AdminTarget {
    return {
      nodeId: this.#config.nodeId,
      clock: this.#clock,
      logger: this.#logger,
      control: this.#control,
      notifyShards: (name, notice) => this.#notifyShards(name, notice),
      forceRemoveNodes: (nodeIds) => {
        if (this.#metadata === null) return;
        const { control, replica } = this.#metadata;
        const voters = [...this.#bootstrap.voters, ...replica.voters];
        // Durable before any group elects a leader without them.
        this.#lost.add(directoriesOf(nodeIds, control.image, voters));
        replica.declareLost(nodeIds);
        this.#turn.schedule();
      },
    };
  }

  #onBootstrapped(state: 'founded' | 'stranger'): void {
    if (state === 'stranger') {
      const { directoryId } = this.#meta;
      this.#logger.error({ directoryId }, 'this directory is not admitted to the cluster');
    }
    this.#metadata = new MetadataGroup({
      reportError: this.reportError,
      config: this.#config,
      directory: this.#directory,
      self: this.#self,
      incarnation: this.#incarnation,
      clusterId: this.#meta.clusterId,
      voters: this.#bootstrap.voters,
      disk: this.#disk,
      clock: this.#clock,
      wal: this.#wal,
      transport: this.#links,
      random: this.#random.fork(),
      logger: this.#logger,
      repairs: this.#repairs,
      events: this.#controlEvents(),
      onElected: (win) => this.#monitor.timeline.record([win]),
      wantTurn: () => this.#turn.schedule(),
      // Thrown asynchronously, so that the caller cannot catch it as an error of its own.
      onFailed: (error) =>
        this.#clock.soon(() => {
          throw error;
        }),
    });
    this.#notifyShards('image', { delta: this.#metadata.control.fullDelta(), isCurrent: false });
    this.#metadata.start(this.#disk);
    this.#publishStartupUsers();
    for (const nodeId of this.#links.linked()) this.#control?.onLinkUp(nodeId);
  }

  #publishStartupUsers(): void {
    if (this.#config.node.listeners.every(({ sasl }) => sasl.length === 0)) return;
    const startup = startupUsers(this.#metadata, this.#disk, this.#initialUsers);
    this.#users.start(startup);
    this.#notifyShards('startup-users', startup);
  }

  #controlEvents(): ControlEvents {
    return {
      onImage: (image, delta) => {
        if (image.clusterId !== null && this.#meta.clusterId === null) this.#join(image.clusterId);
        const isCurrent = this.#control?.registration === 'registered';
        if (isCurrent) this.#bootstrap.onRegistered();
        this.#steady.onImage(image);
        this.#notifyShards('image', { delta, isCurrent });
        this.#waiters.notify();
      },
      onLeaders: (entries) => {
        this.#notifyShards('leaders', entries);
        this.#waiters.notify();
      },
      onCorruption: (detail) => this.#repairs.record({ what: 'metadata', detail }),
      onState: () => {
        this.#notifyShards('controller', this.#control?.controllerId ?? LEADER_NONE);
      },
      onFailed: (error) => {
        throw error;
      },
      barrier: (done) => {
        this.#shards.requestAll('barrier', null).then(done).catch(failStop);
      },
    };
  }

  #join(clusterId: string): void {
    this.#meta = joinCluster(this.#disk, this.#config, this.#meta, clusterId);
    this.#links.setClusterId(clusterId);
    this.#notifyShards('cluster-id', clusterId);
    this.#logger.info({ clusterId }, 'cluster id');
  }

  #onControl(from: number, message: unknown): void {
    if (isClosingMessage(message)) this.#shutdown.onClosing(from);
    else if (isDrainingMessage(message)) this.#clientDrain.onMessage(from, message);
    else if (isDiskSpaceMessage(message)) this.#diskSpace.onMessage(from, message);
    else if (isElectionsMessage(message)) this.#monitor.timeline.onMessage(message);
    else if (isBootstrapMessage(message)) this.#bootstrap.onMessage(from, message);
    else if (isLostDirectoriesMessage(message)) this.#lost.onMessage(message);
    else if (isForwardMessage(message)) this.#forwarding.onMessage(from, message);
    else if (isControlMessage(message)) this.#control?.onControl(from, message);
    // The message is malformed, or comes from a newer version.
    else this.#logger.debug({ from }, 'a control message was ignored');
  }

  async #shardStatuses(): Promise<ShardStatus[]> {
    return (await this.#shards.requestAll(
      'shard-status',
      'status' satisfies StatusCall,
    )) as ShardStatus[];
  }

  #faults(): CoordinatorFault[] {
    return [...this.#coordinatorFaults.values()].flat();
  }

  async status(listener: string): Promise<string> {
    return nodeStatus({
      listener,
      shards: await this.#shardStatuses(),
      config: this.#config,
      directoryId: this.#meta.directoryId,
      state: this.#state(),
      isReady: this.#readiness.isReady,
      control: this.#control,
      repairs: this.#repairs.newest,
      counters: [this.#counters, ...this.#shards.counters],
      coordinatorFaults: this.#faults(),
      links: this.#links.status(),
      relays: this.#links.relayStatus(),
      peerAuthFailures: this.#peerSecurity.failures.unresolved(this.#links.linked()),
      isDiskLow: this.#diskSpace.isLow(this.#config.nodeId),
    });
  }

  async progress(): Promise<StartupProgress> {
    const counts = (await this.#shards.requestAll('open-count', null)) as number[];
    return {
      state: this.#state(),
      isReady: this.isReady,
      isFenced: this.#control?.image.brokers.get(this.#config.nodeId)?.isFenced ?? true,
      openReplicas: counts.reduce((sum, count) => sum + count, 0),
    };
  }

  #state(): NodeState {
    const registration = this.#control?.registration;
    if (registration === 'registered') return 'running';
    const isUnadmitted = this.#bootstrap.state === 'stranger' || registration === 'stranger';
    return isUnadmitted ? 'stranger' : 'starting';
  }
}
