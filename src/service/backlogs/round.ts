/**
 * The calls of one round of sampling. A node that lets a call time out is not asked again in the
 * round, so an outage delays it once and not once per partition. Main thread.
 */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { LEADER_NONE, type NodeId } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { isQueueTopic } from '../../control/image/subscriptions.js';
import type { Extent } from '../../partition/access.js';
import type { GroupSession } from '../groups/group-session.js';
import type { Sample } from './sample.js';

const CALL_TIMEOUT_MS = 3_000;

export class Round {
  /** The node's own session, to which no ACL applies. */
  readonly service: GroupSession;
  callCount = 0;
  readonly #silent = new Set<NodeId>();

  constructor(service: GroupSession) {
    this.service = service;
  }

  /** Null if it fails, or if the leader of one of the partitions that it needs is unavailable. */
  async call<T>(
    needed: readonly (PartitionKey | null)[],
    run: () => Promise<T>,
  ): Promise<T | null> {
    const { clock } = this.service;
    const leaders = needed.map((key) =>
      key === null ? LEADER_NONE : this.service.leaders().leaderOf(key.topicId, key.partition),
    );
    if (leaders.some((id) => id === LEADER_NONE || this.#silent.has(id))) return null;
    this.callCount += 1;
    let cancel = (): void => {};
    const timeout = new Promise<null>((resolve) => {
      cancel = clock.after(CALL_TIMEOUT_MS, () => {
        for (const id of leaders) this.#silent.add(id);
        resolve(null);
      });
    });
    try {
      return await Promise.race([run(), timeout]);
    } catch (error) {
      if (error instanceof LograftError) return null;
      throw error;
    } finally {
      cancel();
    }
  }

  /** The log from an offset on. Unlike ListOffsets, this does not wake a quiescent Raft group. */
  async extent(key: PartitionKey, offset: number): Promise<Extent | null> {
    const extent = await this.call([key], () => {
      return new Promise<Extent>((done) => {
        this.service.leader(key).extent({ offset, endOffset: null }, done);
      });
    });
    return extent?.error === null || extent?.error === 'OFFSET_OUT_OF_RANGE' ? extent : null;
  }

  retentionOf(topic: TopicImage): Pick<Sample, 'retentionMs' | 'retentionBytes'> {
    if (isQueueTopic(topic)) return { retentionMs: null, retentionBytes: null };
    const names = ['retention.ms', 'retention.bytes', 'cleanup.policy'];
    const entries = this.service.configs.topic(topic.configs, names);
    const textOf = (wanted: string) => entries.find(({ name }) => name === wanted)?.value ?? '';
    const limitOf = (name: string): number | null => {
      const limit = Number(textOf(name));
      return limit >= 0 && textOf('cleanup.policy').includes('delete') ? limit : null;
    };
    return { retentionMs: limitOf('retention.ms'), retentionBytes: limitOf('retention.bytes') };
  }
}
