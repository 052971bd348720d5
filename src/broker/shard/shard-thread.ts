/**
 * Wires the data plane of one shard around its event loop, and owns its resources. Each iteration
 * reads all sockets and processes their input, then writes, syncs and sends once for all of it.
 */
import type { TimerClock, CancelTimer } from '../../base/clock.js';
import { failStop } from '../../base/fail-stop.js';
import type { VoterId } from '../../base/partition-key.js';
import { PEER_OUTBOUND_BYTES_MAX } from '../../base/limits.js';
import { FEATURE_LEVEL_LARGE_BATCHES } from '../../control/image/records.js';
import { Prng } from '../../base/prng.js';
import type { HostOptions } from '../../coordinator/host.js';
import { CoordinatorSupervisor } from '../../coordinator/supervisor.js';
import type { GroupHost } from '../../groups/group-host.js';
import { DataWal } from '../../log/wal/data/data-wal.js';
import { Wal } from '../../log/wal/state/wal.js';
import type { WriteBehind } from '../../log/disk/write-behind.js';
import { walDirectory } from '../../log/wal/state/wal-shards.js';
import { fileCounters } from '../../native/files.js';
import { BatchSealer } from '../../native/json-record-parser.js';
import type { SocketHandler, Sockets } from '../../native/sockets.js';
import { errorReporter, type ReportError } from '../../observability/contained-errors.js';
import type { ThreadLogger } from '../../observability/logger.js';
import { LoopMeter } from '../../observability/loop-meter.js';
import { ShardCounters } from '../../observability/shard-counters.js';
import { TurnBatches } from '../../partition/turn-batches.js';
import { PartitionRouter } from '../../partition/routing/router.js';
import { type TransferTargets, Shard } from '../../partition/shard/shard.js';
import { ThreadLink } from '../../partition/routing/thread-link.js';
import { HostResolver } from '../../replication/transport/host-resolver.js';
import { PeerLinks } from '../../replication/transport/peer-links.js';
import { PEER_VERSIONS } from '../../replication/transport/peer-version.js';
import { recordChecksum } from '../../native/checksum.js';
import { serveConnections } from '../../service/connections.js';
import { serveReplies } from '../../service/replies.js';
import { configReader, topicDefaults } from '../config-reader.js';
import { MetadataWaiters } from './metadata-waiters.js';
import { GroupRouter, groupHostOf } from '../routing/group-calls.js';
import { peerTuning, replicationTuning, TICK_MS } from '../runtime/tuning.js';
import { LeadershipReporter } from './leadership-reporter.js';
import { LocalReplicas } from './local-replicas.js';
import type { Machine } from '../runtime/machine.js';
import { shardBackend } from './shard-backend.js';
import { reportWalRepairs, readFromLeader } from './repair-calls.js';
import { FullDiskRecovery } from './full-disk-recovery.js';
import { ReplicaReconciler } from './replica-reconciler.js';
import { compactionOptions, servePrefixes } from './shard-compaction.js';
import { ShardBounds } from './shard-bounds.js';
import { ShardDelivery } from './shard-delivery.js';
import { ShardForwarding } from './shard-forwarding.js';
import { ShardIndexes } from './shard-indexes.js';
import { ShardTransactions } from './shard-transactions.js';
import { ShardView } from './shard-view.js';
import { collectShardMetrics } from '../metrics/shard-metrics.js';
import { ShardMonitor } from '../monitor/shard-monitor.js';
import type { MeteredDisk } from '../runtime/metered-disk.js';
import type {
  StatusCall,
  MainNotices,
  ShardStatus,
  ShardInit,
  ShardNotices,
} from '../runtime/thread-messages.js';
import { loadPeerSecurity } from '../runtime/peer-security.js';
import { startTicks } from '../runtime/ticker.js';
import { TurnLoop } from '../runtime/turn-loop.js';
import { serveShardDirectory } from '../routing/connection-directory.js';
import { ShardFrontEnds } from '../routing/shard-front-ends.js';
import type { ConfigReader, ShardBackend } from '../../service/backend.js';
import { Authorizer } from '../../service/access/authorizer.js';
import type { ThreadTls } from '../../security/tls/thread-tls.js';

/** Interval of the periodic checks, such as in-sync sets and idle connections. */
const HOUSEKEEPING_TICKS = 5;

export class ShardThread {
  readonly reportError: ReportError;
  readonly #init: ShardInit;
  readonly #machine: Machine;
  readonly #tls: ThreadTls | undefined;
  readonly #logger: ThreadLogger;
  readonly #main: ThreadLink;
  readonly #metered: MeteredDisk;
  readonly #disk: WriteBehind;
  readonly #counters: ShardCounters;

  readonly #loop: LoopMeter;
  readonly #others: readonly (ThreadLink | null)[];
  readonly #wal: Wal;
  readonly #dataWal: DataWal;
  readonly #sockets: Sockets;
  readonly #links: PeerLinks;
  readonly #shard: Shard;
  readonly #hosting: HostOptions;
  readonly #groups: GroupHost;
  readonly #view: ShardView;
  readonly #configs: ConfigReader;
  readonly #waiters: MetadataWaiters;
  readonly #reconciler: ReplicaReconciler;
  readonly #fullDiskRecovery: FullDiskRecovery;
  readonly #local: LocalReplicas;
  readonly #batches: TurnBatches;
  readonly #frontEnds: ShardFrontEnds;
  readonly #router: PartitionRouter;
  readonly #forwarding: ShardForwarding;
  readonly #transactions: ShardTransactions;
  readonly #indexes: ShardIndexes;
  readonly #bounds: ShardBounds;
  readonly #delivery: ShardDelivery;
  readonly #authorizer: Authorizer;
  readonly #reporter: LeadershipReporter;
  readonly #monitor: ShardMonitor;
  readonly #turn: TurnLoop;
  readonly #stopTicks: CancelTimer;
  #ticks = 0;
  /** The replicas that existed at startup have been opened. */
  #hasStarted = false;

  constructor(init: ShardInit, machine: Machine, tls?: ThreadTls) {
    this.#init = init;
    this.#machine = machine;
    this.#tls = tls;
    const { clock } = machine;
    const { config, index } = init;
    const { nodeId, nodeDir, cluster } = config;
    const { settings } = cluster;
    const shards = settings['num.shards'];
    const self: VoterId = { nodeId, directoryId: init.directoryId };
    this.#logger = machine.logger({ node: nodeId, shard: index }, settings['log.level']);
    this.#counters = new ShardCounters(settings['metrics.topics.max'], init.counters);
    this.reportError = errorReporter(clock, this.#logger, this.#counters);
    this.#loop = new LoopMeter(this.#counters);
    this.#metered = machine.disk(this.#counters, this.#logger);
    this.#disk = this.#metered.disk;
    this.#main = new ThreadLink(init.main);
    this.#others = init.shards.map((port) => (port === null ? null : new ThreadLink(port)));
    for (const link of [this.#main, ...this.#others]) if (link) link.reportError = this.reportError;
    this.#turn = new TurnLoop({
      clock,
      pauseMs: replicationTuning(settings).raft.electionTicksMin * TICK_MS,
      onPause: (elapsedMs) => this.#onPause(elapsedMs),
      onEnd: () => this.#drain(),
    });
    this.#sockets = this.#makeSockets();
    this.#links = this.#makeLinks(shards);
    const wal = {
      disk: this.#disk,
      directory: walDirectory(`${nodeDir}/wal`, index),
      fileBytes: settings['log.wal.file.bytes'],
    };
    this.#wal = Wal.open(wal);
    this.#dataWal = DataWal.open({ ...wal, filesMax: settings['log.wal.batch.files.max'] });
    this.#reporter = new LeadershipReporter((updates) => this.#notifyMain('leadership', updates));
    this.#authorizer = this.#makeAuthorizer();
    this.#hosting = this.#makeHosting();
    this.#groups = groupHostOf(this.#hosting, settings, () => this.#view, this.#authorizer);
    this.#configs = configReader(config, () => this.#view.image);
    this.#shard = this.#makeShard(self);
    this.#local = new LocalReplicas(this.#disk, nodeDir, this.#logger);
    this.#local.scan(index, shards);
    this.#reconciler = this.#makeReconciler(self, shards);
    this.#fullDiskRecovery = new FullDiskRecovery({
      disk: this.#disk,
      wal: this.#wal,
      dataWal: this.#dataWal,
      shard: this.#shard,
      local: this.#local,
      reconciler: this.#reconciler,
      logger: this.#logger,
    });
    this.#view = this.#makeView();
    this.#waiters = new MetadataWaiters(clock);
    this.#router = this.#makeRouter(this.#others);
    this.#forwarding = this.#makeForwarding();
    this.#monitor = new ShardMonitor(this.#main, this.#shard, this.#forwarding.rpc);
    this.#indexes = this.#makeIndexes();
    this.#transactions = this.#makeTransactions();
    servePrefixes(this.#forwarding.rpc, this.#shard);
    this.#batches = this.#makeBatches();
    const backend = this.#makeBackend(this.#others);
    this.#bounds = this.#makeBounds();
    this.#delivery = this.#makeDelivery(backend);
    this.#frontEnds = this.#makeFrontEnds(backend);
    this.#listenToMain();
    this.#stopTicks = startTicks({
      clock,
      turn: this.#turn,
      meter: this.#loop,
      onTick: () => this.#tick(),
      isIdle: () => this.#shard.isIdle,
    });
  }

  get #clock(): TimerClock {
    return this.#machine.clock;
  }

  #makeView(): ShardView {
    return new ShardView({
      reconciler: this.#reconciler,
      onChange: () => this.#waiters.notify(),
      onTopicsDeleted: (names) => {
        this.#groups.topicsDeleted(names);
        this.#counters.retain((topicId) => this.#view.image.topicsById.has(topicId));
      },
    });
  }

  #makeSockets(): Sockets {
    const frameBytesMax = this.#init.config.cluster.settings['socket.request.max.bytes'];
    const limits = { frameBytesMax, outboundBytesMax: PEER_OUTBOUND_BYTES_MAX };
    return this.#machine.sockets({ ...limits, handler: this.#socketHandler() }, this.#tls);
  }

  #socketHandler(): SocketHandler {
    return {
      onFrame: (connId, bytes, start, length) => {
        this.#turn.begin();
        if (this.#frontEnds.onData(connId, bytes, start, length)) return;
        this.#links.onFrame(connId, bytes, start, length);
      },
      onTurnEnd: () => this.#turn.end(),
      onOpened: (connId) => this.#links.onOpened(connId),
      onAccepted: () => {},
      onClosed: (connId, reason) => {
        if (!this.#frontEnds.onClosed(connId, reason)) this.#links.onClosed(connId, reason);
      },
      onReadEnded: (connId) => this.#frontEnds.onEvent(connId, 'onReadEnded'),
      onDrained: (connId) => {
        if (!this.#frontEnds.onEvent(connId, 'onDrained')) this.#links.onDrained(connId);
      },
    };
  }

  #onPause(elapsedMs: number): void {
    if (this.#links.wasStallAnnounced(elapsedMs, TICK_MS)) {
      this.#logger.warn({ ms: Math.round(elapsedMs) }, 'shard thread was blocked');
      return;
    }
    this.#logger.warn({}, 'process was paused: leadership is suspended until a quorum confirms it');
    this.#shard.resumedAfterPause();
  }

  #drain(): void {
    this.#batches.flush();
    this.#shard.turn();
    this.#links.flush();
    this.#reporter.flush();
    this.#monitor.flush();
  }

  #tick(): void {
    this.#ticks++;
    this.#links.tick();
    const stalledMs = (this.#metered.countStalledTicks?.() ?? 0) * TICK_MS;
    this.#shard.setDiskHung(
      stalledMs > this.#init.config.cluster.settings['raft.stall.timeout.ms'],
    );
    this.#shard.tick();
    if (this.#ticks % HOUSEKEEPING_TICKS === 0) this.#runHousekeeping();
  }

  #runHousekeeping(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#groups.tick(nowMs);
    this.#transactions.host.tick(nowMs);
    this.#delivery.tick(nowMs);
    this.#forwarding.tick();
    this.#bounds.reports.tick(nowMs);
    this.#reconciler.tick(nowMs);
    this.#fullDiskRecovery.tick(nowMs);
    // Nearly everything that startup retains stays live, so collecting more often would not pay.
    if (this.#hasStarted)
      this.#machine.tuneHeap?.(this.#reconciler.openCount * this.#others.length);
    this.#indexes.tick();
    this.#shard.visit((partition) => {
      this.#reporter.update(partition);
      this.#indexes.follow(partition);
    });
    this.#frontEnds.tick();
  }

  #makeReconciler(self: VoterId, shards: number): ReplicaReconciler {
    const { index, config } = this.#init;
    const clock = this.#clock;
    return new ReplicaReconciler({
      index,
      shards,
      self,
      clock,
      shard: this.#shard,
      wal: this.#wal,
      batches: this.#dataWal,
      local: this.#local,
      defaults: topicDefaults(config.cluster),
      logger: this.#logger,
      wish: () => this.#view,
      later: clock.soon,
      onSettled: () => this.#reportReconciled(),
    });
  }

  #makeShard(self: VoterId): Shard {
    const { config, isCleanStop, isPageCacheLost, areBatchesLost } = this.#init;
    const { settings } = config.cluster;
    const shard = new Shard({
      self,
      directory: config.nodeDir,
      disk: this.#disk,
      wal: this.#wal,
      batches: this.#dataWal,
      areBatchesLost,
      codecs: this.#machine.codecs,
      segmentAge: this.#machine.segmentAge,
      limits: (partition, count, bytes) => this.#bounds.checkLimits(partition, count, bytes),
      hasLargeBatches: () => this.#view.image.featureLevel >= FEATURE_LEVEL_LARGE_BATCHES,
      transport: this.#links,
      liveness: this.#links,
      clock: this.#clock,
      random: new Prng(randomSeed()),
      tuning: replicationTuning(settings),
      logger: this.#logger,
      counters: this.#counters,
      isCleanStop,
      isPageCacheLost,
      freeBytesMin: settings['log.free.bytes.min'],
      producerExpirationMs: () =>
        Number(this.#configs.broker(['producer.id.expiration.ms'])[0]?.value),
      retentionCheckMs: settings['log.retention.check.interval.ms'],
      copyBytesPerSecond: settings['replica.move.bytes.per.second'] / settings['num.shards'],
      scrubIntervalMs: settings['log.scrub.interval.ms'],
      scrubBytesPerSecond: settings['log.scrub.bytes.per.second'] / settings['num.shards'],
      readFromLeader: readFromLeader((key) => this.#forwarding.leader(key)),
      leaderOf: (key) => this.#forwarding.leader(key),
      verifyTransaction: (check, done) => this.#transactions.verify(check, done),
      compaction: compactionOptions({
        machine: this.#machine,
        settings,
        disk: this.#disk,
        peers: this.#links,
        featureLevel: () => this.#view.image.featureLevel,
      }),
      onLeadership: (partition) => {
        this.#reporter.update(partition);
        this.#groups.leadershipChanged(partition);
        this.#indexes.follow(partition);
        this.#transactions.host.leadershipChanged(partition);
        this.#delivery.leadershipChanged(partition);
      },
      onElected: (...election) => this.#monitor.onElected(...election),
      onCorruption: (group, from) => this.#reconciler.reopen(group, from),
      wantTurn: (afterMs) => this.#turn.schedule(afterMs),
    });
    reportWalRepairs(this.#wal, shard.repairs);
    return shard;
  }

  #makeLinks(shards: number): PeerLinks {
    const { clusterId, directoryId, incarnation, index, config } = this.#init;
    const { nodeId } = config;
    const self = { clusterId, nodeId, directoryId, incarnation, shard: index, shards };
    return new PeerLinks({
      security: loadPeerSecurity(config, this.#clock, this.#logger, this.#counters),
      self: { versions: PEER_VERSIONS, ...self },
      sockets: this.#sockets,
      random: new Prng(randomSeed()),
      resolver: new HostResolver(this.#logger),
      registeredEndpoint: (peer) => this.#view.image.brokers.get(peer)?.peer,
      logger: this.#logger,
      beacon: this.#machine.stallBeacon?.(),
      rpc: {
        clock: this.#clock,
        serve: (request, respond) => this.#forwarding.rpc.servePeer(request, respond),
      },
      tuning: peerTuning(config.cluster.settings),
      wantTurn: () => this.#turn.schedule(),
      handler: {
        onMessage: (group, message, bytes, start) => {
          this.#shard.receive(group, message, bytes, start);
        },
        onLinkUp: (peer) => {
          this.#logger.info({ peer }, 'link up');
          this.#view.linkUp(peer);
          this.#shard.linkUp(peer);
        },
        onLinkDown: (peer, reason, silentTicks) => {
          this.#logger.info({ peer, reason }, 'link down');
          this.#view.linkDown(peer);
          this.#shard.linkDown(peer, silentTicks);
        },
        onLinkSilent: (peer, ticks) => {
          this.#logger.info({ peer, ticks }, 'link silent');
          this.#shard.linkSilent(peer, ticks);
        },
        onPeerStalled: (peer, shard) => this.#shard.peerStalled(peer, shard),
        heartbeatFor: (peer, shard) => this.#shard.heartbeatFor(peer, shard),
        onHeartbeat: (peer, shard, beat) => this.#shard.onHeartbeat(peer, shard, beat),
        onLinkReady: (peer) => this.#shard.linkUp(peer),
        onRefused: (peer, reason) => this.#logger.warn({ peer, reason }, 'link refused'),
      },
    });
  }

  #makeHosting(): HostOptions {
    const { clock, readRange } = this.#machine;
    const supervisor = new CoordinatorSupervisor({
      verifyIntervalMs: this.#init.config.cluster.settings['coordinator.verify.interval.ms'],
      reportError: this.reportError,
      onRepair: (repair) => this.#shard.repairs.record(repair),
      onFaults: (faults) => {
        this.#notifyMain('coordinator-faults', { shard: this.#init.index, faults });
      },
    });
    const logger = this.#logger;
    return { clock, logger, readRange, crc: recordChecksum, later: clock.soon, supervisor };
  }

  #makeAuthorizer(): Authorizer {
    return new Authorizer({
      config: this.#init.config.cluster.security.authorization,
      clock: this.#clock,
      logger: this.#logger,
      counters: this.#counters,
      image: () => this.#view.image,
      isCurrent: () => this.#view.isCurrent,
    });
  }

  /** For killing an in-process node: these connections are outside its socket layer. */
  dropWaitingClients(): void {
    this.#frontEnds.refuseWaiting();
  }

  #makeFrontEnds(backend: ShardBackend): ShardFrontEnds {
    serveConnections(backend);
    serveReplies(backend);
    const frontEnds = new ShardFrontEnds(this.#machine.frontEnds, {
      config: this.#init.config,
      clock: backend.clock,
      logger: this.#logger,
      counters: this.#counters,
      sockets: this.#sockets,
      readAt: this.#machine.readAt,
      backend,
      tls: this.#tls,
      sendToMain: (client, transfer) => this.#main.notify('client', client, transfer),
    });
    serveShardDirectory(backend, this.#main, frontEnds);
    return frontEnds;
  }

  #makeBatches(): TurnBatches {
    const sealer = new BatchSealer();
    return new TurnBatches({
      reportError: this.reportError,
      partition: (group) => this.#router.access(group),
      checksum: recordChecksum,
      seal: (blocks, records) => sealer.seal(blocks, records),
      elsewhere: (group, bytes, options, done) => {
        this.#forwarding.leader(group).produce(bytes, 0, bytes.length, options, done);
      },
    });
  }

  #makeForwarding(): ShardForwarding {
    return new ShardForwarding({
      nodeId: this.#init.config.nodeId,
      clock: this.#clock,
      main: this.#main,
      shards: this.#others,
      peers: this.#links,
      view: this.#view,
      router: this.#router,
      readRange: this.#machine.readRange,
      reportError: this.reportError,
      appendToMemory: ({ topicId }, batch) =>
        this.#delivery.memoryQueues.append(topicId, batch, 'publish'),
    });
  }

  #makeIndexes(): ShardIndexes {
    return new ShardIndexes({
      reportError: this.reportError,
      machine: this.#machine,
      disk: this.#disk,
      logger: this.#logger,
      shard: this.#shard,
      view: this.#view,
      rpc: this.#forwarding.rpc,
    });
  }

  #makeBounds(): ShardBounds {
    const { rpc } = this.#forwarding;
    return new ShardBounds({ clock: this.#clock, rpc, shard: this.#shard, view: this.#view });
  }

  #makeDelivery(backend: ShardBackend): ShardDelivery {
    return new ShardDelivery({
      report: (report) => this.#bounds.reports.add(report),
      machine: this.#machine,
      hosting: this.#hosting,
      logger: this.#logger,
      view: this.#view,
      backend,
      find: (key) => this.#shard.find(key),
    });
  }

  #makeTransactions(): ShardTransactions {
    return new ShardTransactions({
      hosting: this.#hosting,
      settings: this.#init.config.cluster.settings,
      main: this.#main,
      shards: this.#others,
      view: this.#view,
      waiters: this.#waiters,
      router: this.#router,
      rpc: this.#forwarding.rpc,
    });
  }

  #makeRouter(others: readonly (ThreadLink | null)[]): PartitionRouter {
    return new PartitionRouter({
      links: others,
      main: this.#main,
      local: (group) => {
        // Requests also come from timers and other shards, so check for a process pause here too.
        this.#turn.checkForPause();
        return this.#shard.find(group);
      },
      readRange: this.#machine.readRange,
    });
  }

  #makeBackend(others: readonly (ThreadLink | null)[]): ShardBackend {
    const { config } = this.#init;
    const router = this.#router;
    const groups = new GroupRouter({
      host: this.#groups,
      image: () => this.#view.image,
      ownerOf: (group) => router.ownerOf(group),
      links: others,
      main: this.#main,
    });
    return shardBackend({
      quotaUsage: this.#init.quotaUsage,
      index: this.#init.index,
      batches: this.#batches,
      config,
      clock: this.#clock,
      main: this.#main,
      view: this.#view,
      waiters: this.#waiters,
      router,
      logger: this.#logger,
      forwarding: this.#forwarding,
      groups,
      authorizer: this.#authorizer,
      transactions: this.#transactions,
      counters: this.#counters,
      reportError: this.reportError,
      configs: this.#configs,
    });
  }

  #listenToMain(): void {
    this.#on('image', (notice) => {
      this.#view.applyImage(notice);
      this.#delivery.imageChanged(notice.delta);
    });
    this.#on('leaders', (entries) => this.#view.applyLeaders(entries));
    this.#on('controller', (nodeId) => {
      this.#view.controllerId = nodeId;
    });
    this.#on('low-disks', (lowDisks) => {
      this.#view.lowDisks = [...lowDisks.keys()];
      this.#shard.setLowDisks(lowDisks);
    });
    this.#on('cluster-id', (clusterId) => this.#links.setClusterId(clusterId));
    this.#on('peers', (peers) => this.#links.setPeers(peers));
    this.#on('load-front-end', (protocol) => this.#frontEnds.load(protocol));
    this.#on('client', ({ fd, listener }) => this.#frontEnds.adopt(fd, listener));
    this.#on('peer', ({ fd, opening, leftover }) => this.#links.adopt(fd, opening, leftover));
    this.#on('tls', (material) => this.#tls?.update(material));
    this.#on('log-level', (level) => {
      this.#logger.level = level;
    });
    this.#on('lost-directories', (ids) => this.#links.setLostDirectories(ids));
    this.#on('give-up', (nodeIds) => this.#shard.forceRemoveNodes(nodeIds));
    this.#on('transfer', ({ topicId, partition, to }) => {
      this.#shard.find({ topicId, partition })?.replica.transferLeadership(to);
    });
    this.#main.onCall('barrier', (_payload, respond) => respond(null));
    this.#main.onCall('shard-status', (use, respond) => respond(this.#status(use as StatusCall)));
    this.#main.onCall('open-count', (_payload, respond) => respond(this.#reconciler.openCount));
    this.#main.onCall('drain', (successors, respond) => {
      respond(this.#frontEnds.drain(successors as number[]));
    });
    this.#main.onCall('retire', (targets, respond) => {
      this.#frontEnds.retire();
      try {
        respond(this.#shard.retire(targets as TransferTargets));
      } catch (error) {
        throw failStop(error);
      }
    });
    this.#main.onCall('close', (_payload, respond) => void this.#close().then(respond, failStop));
  }

  #on<N extends keyof ShardNotices>(name: N, handler: (notice: ShardNotices[N]) => void): void {
    this.#main.onNotice(name, (payload) => handler(payload as ShardNotices[N]));
  }

  #notifyMain<N extends keyof MainNotices>(name: N, notice: MainNotices[N]): void {
    this.#main.notify(name, notice);
  }

  #reportReconciled(): void {
    this.#hasStarted ||= this.#view.isCurrent;
    const { appliedOffset } = this.#view.image;
    const unopened = this.#reconciler.failures().length;
    this.#notifyMain('reconciled', { shard: this.#init.index, offset: appliedOffset, unopened });
  }

  #status(use: StatusCall): ShardStatus {
    const sockets = this.#sockets.counters();
    const syncCount = this.#metered.syncCount();
    const { connections } = this.#frontEnds;
    // This released status field counts Kafka connections only.
    const clients = connections['kafka'] ?? 0;
    const { quiescentCount: quietReplicas } = this.#shard;
    const counters = { ...sockets, ...fileCounters(), syncCount, clients, quietReplicas };
    const strays = this.#init.index === 0 ? this.#local.strays() : [];
    const partitions = [...this.#shard.status(), ...this.#reconciler.failures()];
    const metrics =
      use === 'metrics'
        ? collectShardMetrics({
            counters: this.#counters,
            loop: this.#loop,
            groups: this.#groups,
            transactions: this.#transactions.host.stats(),
            halfMessages: this.#delivery.halfMessages.stats(),
            memoryQueues: this.#delivery.memoryQueues.stats(),
            coordinatorFaults: this.#hosting.supervisor.faults,
            connections,
            links: this.#others,
            forwardedCalls: this.#links.openRpcCalls,
            groupsMax: this.#init.config.cluster.settings['metrics.groups.max'],
          })
        : null;
    const relays = this.#links.relayStatus();
    return { partitions, strays, relays, repairs: this.#shard.repairs.newest, counters, metrics };
  }

  /**
   * Closes all logs and files. Returns false if some data is durable only in the WAL, which the
   * next start must then replay.
   */
  async #close(): Promise<boolean> {
    this.#stopTicks();
    this.#frontEnds.stop();
    this.#transactions.host.close();
    this.#delivery.close();
    this.#indexes.close();
    this.#forwarding.close();
    this.#links.close();
    // Sockets close at the end of the iteration, so yield before the slow work of closing logs.
    await new Promise<void>((resolve) => this.#clock.soon(resolve));
    const isClean = this.#shard.closeAll() && this.#reconciler.failures().length === 0;
    this.#reconciler.close();
    this.#wal.closeCleanly();
    this.#dataWal.closeAbruptly();
    await this.#metered.shutDown();
    this.#sockets.destroy();
    return isClean;
  }
}

function randomSeed(): number {
  return crypto.getRandomValues(new Uint32Array(1))[0] as number;
}
