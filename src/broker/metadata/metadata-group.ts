/**
 * A node's member of the metadata Raft group: its log, its replica and the control plane. The
 * replica is drained only at the end of an iteration of the main thread's event loop.
 */
import type { Clock } from '../../base/clock.js';
import { isAmong, METADATA_GROUP, METADATA_TOPIC, type VoterId } from '../../base/partition-key.js';
import type { Prng } from '../../base/prng.js';
import { isCausedByNoSpace } from '../../base/resource-exhaustion.js';
import { randomUuid } from '../../base/uuid.js';
import { ControlPlane, type ControlEvents } from '../../control/control-plane.js';
import type { ControlTransport } from '../../control/ports.js';
import { advertisedListener, FEATURE_LEVEL_MAX } from '../../control/image/records.js';
import type { Disk } from '../../log/disk/disk.js';
import { FileCache } from '../../log/disk/file-cache.js';
import { logConfigOf } from '../../log/log-config.js';
import { PartitionLog } from '../../log/partition-log.js';
import type { Wal } from '../../log/wal/state/wal.js';
import type { ReportError } from '../../observability/contained-errors.js';
import type { Logger } from '../../observability/logger.js';
import type { Repairs } from '../../observability/repairs.js';
import { Replica, type PeerTransport } from '../../replication/replica.js';
import type { BrokerConfig } from '../../config/config.js';
import { topicDefaults } from '../config-reader.js';
import { metadataTuning } from '../runtime/tuning.js';
import { metadataLog } from './metadata-log.js';
import { MetadataReserve } from './metadata-reserve.js';
import { MetadataScrub } from './metadata-scrub.js';
import type { Win } from '../monitor/election-timeline.js';
import type { NodeDirectory } from '../node/node-directory.js';
import { RecoveryAttempts } from '../node/recovery-attempts.js';
import { advertisedAddresses } from '../../config/node.js';

const SEGMENT_BYTES_MAX = 16 << 20;

export type MetadataGroupOptions = {
  readonly config: BrokerConfig;
  readonly directory: NodeDirectory;
  readonly self: VoterId;
  readonly incarnation: string;
  readonly clusterId: string | null;
  readonly voters: readonly VoterId[];
  readonly disk: Disk;
  readonly clock: Clock;
  readonly wal: Wal;
  readonly transport: PeerTransport & ControlTransport;
  readonly random: Prng;
  readonly logger: Logger;
  readonly reportError: ReportError;
  readonly repairs: Repairs;
  readonly events: ControlEvents;
  readonly wantTurn: () => void;
  readonly onElected: (win: Win) => void;
  /** The replica has failed for another reason than a full disk. */
  readonly onFailed: (error: Error) => void;
};

export class MetadataGroup {
  readonly control: ControlPlane;
  /** Both are replaced after a full disk. */
  replica: Replica;
  log: PartitionLog;
  readonly #options: MetadataGroupOptions;
  readonly #folder: string;
  readonly #files: FileCache;
  readonly #reserve: MetadataReserve;
  readonly #recovery: RecoveryAttempts;
  #scrub: MetadataScrub;
  /** The failed log is closed, and its successor is not open yet. */
  #isReopening = false;

  constructor(options: MetadataGroupOptions) {
    const { config, self, disk, clock, transport, events } = options;
    const { settings } = config.cluster;
    const snapshotBytesMax = settings['metadata.log.max.record.bytes.between.snapshots'];
    const folder = `${config.nodeDir}/${METADATA_TOPIC}-${METADATA_GROUP.partition}`;
    this.#options = options;
    this.#folder = folder;
    this.#files = new FileCache(disk, clock);
    this.#files.beginTurn();
    this.log = this.#openLog();
    protectVerifiers(folder, options);
    this.#reserve = new MetadataReserve(disk, folder);
    this.control = new ControlPlane({
      self,
      broker: brokerRegistration(options),
      clusterId: options.clusterId,
      settings: {
        sessionTimeoutMs: settings['broker.session.timeout.ms'],
        heartbeatIntervalMs: settings['broker.heartbeat.interval.ms'],
        snapshotBytesMax,
        featureLevelMax: FEATURE_LEVEL_MAX,
      },
      topics: {
        partitionsDefault: settings['num.partitions'],
        replicationFactorDefault: settings['default.replication.factor'],
        topicDefaults: topicDefaults(config.cluster),
        newTopicId: randomUuid,
      },
      newUuid: randomUuid,
      clock,
      transport,
      disk,
      directory: folder,
      events,
      logger: options.logger,
      reportError: options.reportError,
      soon: queueMicrotask,
    });
    this.#maybeStartOver(options);
    this.#scrub = this.#createScrub();
    this.replica = this.#createReplica(options);
    this.#recovery = new RecoveryAttempts({
      logger: options.logger,
      freeBytes: () => disk.freeBytes(folder),
      hasFailed: () =>
        this.#isReopening || [this.log.failure, this.replica.failure].some(isCausedByNoSpace),
      recover: () => this.#reopen(),
    });
    options.wantTurn();
  }

  #openLog(): PartitionLog {
    const { config, directory, self, disk, clock, wal, voters } = this.#options;
    const { settings } = config.cluster;
    const snapshotBytesMax = settings['metadata.log.max.record.bytes.between.snapshots'];
    // The log is trimmed by whole segments, so one must not exceed the snapshot interval.
    const segmentBytes = Math.min(SEGMENT_BYTES_MAX, snapshotBytesMax);
    const log = PartitionLog.open({
      disk,
      wal,
      clock,
      files: this.#files,
      directory: this.#folder,
      ...METADATA_GROUP,
      config: logConfigOf(METADATA_TOPIC, { 'segment.bytes': String(segmentBytes) }),
      // Always scan: the log is short, and the controller must not act on corrupt metadata.
      isCleanStop: false,
      isPageCacheLost: directory.isPageCacheLost && !this.#isReopening,
      isLate: !isAmong(voters, self),
    });
    reportFindings(log, this.#options);
    return log;
  }

  /** After a full disk, takes the steps of a restart for the WAL, the log and the replica. */
  #reopen(): void {
    const { disk, wal, logger, wantTurn } = this.#options;
    this.#isReopening = true;
    this.control.detach();
    this.replica.close();
    this.log.closeAbruptly();
    if (wal.failure !== null) wal.recover();
    wal.flushNow();
    this.log = this.#openLog();
    this.#isReopening = false;
    this.#scrub = this.#createScrub();
    this.replica = this.#createReplica(this.#options);
    logger.warn({}, 'reopened the metadata log, which had failed on a full disk');
    try {
      this.start(disk);
    } catch (error) {
      // As at startup, metadata that cannot be applied stops the node.
      this.#options.onFailed(error as Error);
    }
    wantTurn();
  }

  #onFailed(error: Error): void {
    const { logger, onFailed } = this.#options;
    if (!isCausedByNoSpace(error)) return onFailed(error);
    logger.error({ error: error.message }, 'the metadata log is stopped until there is space');
  }

  #createScrub(): MetadataScrub {
    const { config, clock, disk, repairs } = this.#options;
    const intervalMs = config.cluster.settings['log.scrub.interval.ms'];
    const { log, control } = this;
    return new MetadataScrub({ clock, disk, log, control, repairs, intervalMs });
  }

  #createReplica(options: MetadataGroupOptions): Replica {
    const { self, voters, wal, transport, clock } = options;
    const { settings } = options.config.cluster;
    return new Replica({
      group: METADATA_GROUP,
      self,
      voters,
      log: this.log,
      wal,
      transport,
      clock,
      random: options.random,
      tuning: metadataTuning(settings),
      durability: () => 'synced',
      snapshots: this.control.snapshots,
      events: {
        onRole: () => this.control.onRole(),
        onCommitted: () => this.control.onCommitted(),
        onAppended: () => {},
        onTruncated: () => {},
        onReset: () => {},
        onControlEntryCommitted: () => this.control.onCommitted(),
        onFailed: (error) => this.#onFailed(error),
        onDirty: options.wantTurn,
        onEvent: (event) => {
          options.logger.info({ ...event }, 'metadata raft');
          if (event.kind !== 'leader') return;
          const { term: leaderEpoch, reason } = event;
          options.onElected({ topic: METADATA_TOPIC, partition: 0, leaderEpoch, reason });
        },
      },
    });
  }

  /**
   * Resets the log if no readable snapshot reaches its start, so that a peer sends both. A sole
   * voter keeps its files, and {@link start} reports the gap.
   */
  #maybeStartOver({ voters, repairs }: MetadataGroupOptions): void {
    const { logStartOffset } = this.log;
    const { appliedOffset } = this.control.image;
    if (logStartOffset <= appliedOffset || voters.length === 1) return;
    const detail = `no snapshot reaches the log's start ${logStartOffset}: restored from a peer`;
    repairs.record({ what: 'metadata', detail });
    this.log.startOver();
  }

  /** Connects the replica to the control plane, which then starts to publish images. */
  start(disk: Disk): void {
    this.control.attach(this.replica, metadataLog(disk, this.log));
  }

  turn(): void {
    while (this.replica.isDirty) this.replica.drain();
  }

  tick(): void {
    this.#files.beginTurn();
    this.replica.tick();
    this.control.tick();
    this.#reserve.tick();
    this.#scrub.tick();
    this.#recovery.tick(this.#options.clock.monotonicMs());
  }

  close(): void {
    this.control.close();
    this.replica.close();
    this.log.closeCleanly();
  }
}

function reportFindings(log: PartitionLog, { logger, repairs }: MetadataGroupOptions): void {
  const { findings, isRecovering } = log;
  for (const finding of findings) logger.warn({ ...finding }, 'metadata log recovered');
  // A new member's empty log is recovering too, but nothing was corrupt.
  if (!isRecovering || findings.length === 0) return;
  repairs.record({ what: 'metadata', detail: findings.map(({ kind }) => kind).join(', ') });
}

/** Some file systems have no permissions, which must not stop the node. */
function protectVerifiers(folder: string, { directory, logger }: MetadataGroupOptions): void {
  try {
    directory.makePrivate?.(folder);
  } catch (error) {
    logger.warn({ reason: String(error) }, 'cannot restrict the metadata folder to its owner');
  }
}

function brokerRegistration({ config, incarnation }: MetadataGroupOptions) {
  const { node, cluster } = config;
  const { kafka, peer } = advertisedAddresses(node);
  return {
    incarnation,
    kafka,
    peer,
    listeners: node.listeners.map(advertisedListener),
    rack: node.rack,
    shards: cluster.settings['num.shards'],
  };
}
