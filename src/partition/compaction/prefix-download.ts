/**
 * Downloads another replica's compacted prefix to disk, one chunk at a time. Shard thread.
 *
 *     install   the log ends below the leader's prefix   from the leader    replaces the whole log
 *     repair    the local prefix is corrupt              from any voter     keeps the tail and vote
 *
 * A prefix is only ever replaced as a whole. Parts of two could combine a value with the gap that
 * its tombstone left.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { PrefixInstall } from '../../log/compaction/prefix-transfer.js';
import type { StagedPrefix } from '../../log/compaction/staged-prefix.js';
import { COMPACTION_EVENTS } from '../../observability/shard-counters.js';
import type { Partition } from '../partition.js';
import { replayProducers } from '../producers/producer-recovery.js';
import type { CompactionContext } from './compaction-options.js';
import { PREFIX_TIMEOUT_MS, type PrefixBounds, type PrefixChunk } from './prefix-rpc.js';
import { PrefixTask } from './prefix-task.js';
import { cleanedEverywhere } from './tombstone-horizon.js';

type Plan = {
  readonly purpose: 'install' | 'repair';
  readonly source: NodeId;
  readonly bounds: PrefixBounds;
};

export function needsDownload({ replica, log }: Partition): boolean {
  return replica.snapshotOffer !== null || log.prefix.damage !== null;
}

/** Returns null if the partition needs no download, or has no replica to ask. */
export function planDownload(partition: Partition, self: NodeId, failures: number): Plan | null {
  const { replica, log } = partition;
  const { compaction } = partition.replica;
  if (partition.failure !== null || !needsDownload(partition)) return null;
  const offer = replica.snapshotOffer;
  if (offer !== null) {
    const { offset } = offer.position;
    const bounds = { endOffsetMin: offset, endOffsetMax: offset, cleanedOffsetMin: 0 };
    return { purpose: 'install', source: offer.from.nodeId, bounds };
  }
  const others = replica.voters.filter(({ nodeId }) => nodeId !== self);
  const source = others[failures % others.length]?.nodeId;
  if (source === undefined) return null;
  const bounds = {
    endOffsetMin: log.prefix.endOffset,
    endOffsetMax: replica.highWatermark,
    // The tombstone horizon relies on what this replica has reported.
    cleanedOffsetMin: Math.max(log.prefix.cleanedTo, cleanedEverywhere(compaction)),
  };
  return { purpose: 'repair', source, bounds };
}

export class PrefixDownload extends PrefixTask {
  readonly #plan: Plan;
  #install: PrefixInstall | null = null;
  #fingerprint: string | null = null;
  /** Since when the source has been unreachable. */
  #failingSinceMs: MonotonicMs | null = null;
  #isRequestDue = false;

  constructor(context: CompactionContext, partition: Partition, plan: Plan) {
    super(context, partition);
    this.#plan = plan;
  }

  protected begin(): void {
    const { purpose, source } = this.#plan;
    this.context.logger.info({ ...this.name, purpose, source }, 'prefix download started');
    this.#request();
  }

  protected poll(): void {
    const offer = this.partition.replica.snapshotOffer;
    const { purpose, bounds } = this.#plan;
    const isOffered = purpose === 'install' && offer?.position.offset === bounds.endOffsetMax;
    if (offer !== null && !isOffered) throw abandoned('the leader offers another prefix');
    if (this.#isRequestDue) this.#request();
  }

  protected report({ message: error }: Error): void {
    const { purpose, source } = this.#plan;
    this.context.logger.warn({ ...this.name, purpose, source, error }, 'prefix download abandoned');
  }

  #request(): void {
    const { readPrefix, self, disk } = this.context;
    // Wait for a nearly full write buffer instead of blocking on it.
    this.#isRequestDue = disk.isBufferNearlyFull;
    if (this.#isRequestDue) return;
    const { source, bounds } = this.#plan;
    const position = this.#install?.receivedBytes ?? 0;
    const request = { nodeId: self.nodeId, bounds, fingerprint: this.#fingerprint, position };
    this.cancelStep = readPrefix(source, this.partition.group, request, (result) => {
      this.step(null, () => {
        if (result.error === null) this.#onChunk(result.response);
        else this.#onNoResponse();
      });
    });
  }

  /** A download that has begun outlasts a short loss of the link. */
  #onNoResponse(): void {
    const nowMs = this.context.clock.monotonicMs();
    this.#failingSinceMs ??= nowMs;
    const isExpired = nowMs - this.#failingSinceMs > PREFIX_TIMEOUT_MS;
    const offerer = this.partition.replica.snapshotOffer?.from.nodeId;
    const isWorthWaiting = offerer === undefined ? !isExpired : offerer === this.#plan.source;
    if (this.#install === null || !isWorthWaiting) throw abandoned('the source does not respond');
    this.#isRequestDue = true;
  }

  #onChunk(chunk: PrefixChunk | null): void {
    if (chunk === null || chunk.bytes.length === 0) {
      throw abandoned('the source has no suitable prefix');
    }
    this.#failingSinceMs = null;
    this.#fingerprint = chunk.fingerprint;
    this.#install ??= this.partition.log.prefix.stageInstall();
    const install = this.#install;
    this.own(install.staged);
    install.write(chunk.bytes);
    if (install.receivedBytes < chunk.totalBytes) return this.#request();
    install.finish((error) => {
      this.step(error, () => {
        if (this.#plan.purpose === 'install') this.#replaceLog(install.staged);
        else this.#replacePrefix(install.staged);
        this.end(true);
      });
    });
  }

  #replaceLog(staged: StagedPrefix): void {
    const { logger, counters } = this.context;
    const { replica, log } = this.partition;
    if (!replica.installPrefix(staged)) throw abandoned('the prefix is no longer on offer');
    counters.add('compactions', COMPACTION_EVENTS.indexOf('installed'));
    const { endOffset, sizeBytes } = log.prefix;
    logger.info({ ...this.name, endOffset, sizeBytes }, 'prefix installed');
  }

  #replacePrefix(staged: StagedPrefix): void {
    const { log, producers } = this.partition;
    const wasStateLost = log.prefix.state === null;
    if (!this.swap(staged)) throw abandoned('the log has changed');
    try {
      if (wasStateLost) replayProducers(this.context.disk, log, producers);
    } catch (error) {
      // A partial state would expose open and aborted transactions.
      this.partition.failed(`the producer state cannot be rebuilt: ${(error as Error).message}`);
      throw error;
    }
    const detail = `compacted offsets below ${staged.endOffset} from node ${this.#plan.source}`;
    this.context.repairs.record({ what: 'prefix', detail, ...this.name });
  }
}

function abandoned(reason: string): LograftError {
  return new LograftError('NOT_FOUND', reason);
}
