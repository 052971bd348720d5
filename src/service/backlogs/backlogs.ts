/**
 * `service.backlogs`: what the node's sampler knows, less what the session may not describe.
 * Permissions are checked when it is read, so a revocation also hides the past. Main thread.
 */
import type { Access } from '../access/access.js';
import { subscriptionPermissions } from '../access/subscription-rules.js';
import type { Backend } from '../backend.js';
import type { GroupSession } from '../groups/group-session.js';
import type { BacklogList, History, Reader } from './backlog-views.js';
import { measureGroups } from './measure-groups.js';
import { measureSubscriptions } from './measure-subscriptions.js';
import { Round } from './round.js';
import type { BacklogSampler, SampleSource, Snapshot, Watched } from './sampler.js';
import { Series } from './series.js';

/** A share group's name selects its subscriptions. */
export type ReaderFilter = {
  readonly topic?: string;
  readonly group?: string;
  readonly subscription?: string;
};

export class Backlogs {
  readonly #sampler: BacklogSampler;
  readonly #access: Access;
  readonly #node: GroupSession;
  readonly #source: SampleSource;

  /** `node` has the node's own session. */
  constructor(sampler: BacklogSampler, access: Access, node: GroupSession, backend: Backend) {
    this.#sampler = sampler;
    this.#access = access;
    this.#node = node;
    this.#source = { clock: backend.clock, measure: () => measure(node, backend) };
  }

  /** Worst first. With `isFresh`, it samples now. */
  async list(filter: ReaderFilter, isFresh: boolean): Promise<Omit<BacklogList, 'total'>> {
    const snapshot = await this.#read(isFresh);
    const items = this.#select(snapshot, filter).map(({ backlog }) => backlog);
    return { sampledAtMs: snapshot.atMs, hasAllGroups: snapshot.hasAllGroups, items };
  }

  /** The sum over the selected readers. It is empty if there are none. */
  async history(filter: ReaderFilter): Promise<History> {
    return Series.sum(this.#select(await this.#read(false), filter).map(({ series }) => series));
  }

  #read(isFresh: boolean): Promise<Snapshot> {
    this.#access.requireLoaded();
    return this.#sampler.read(this.#source, isFresh);
  }

  #select({ readers }: Snapshot, { topic, group, subscription }: ReaderFilter): Watched[] {
    const name = group ?? subscription;
    const named = [...readers.values()].filter(
      ({ backlog }) =>
        backlog.topic === (topic ?? backlog.topic) &&
        backlog.name === (name ?? backlog.name) &&
        this.#isVisible(backlog),
    );
    if (name === undefined) return named;
    const isGroup = group !== undefined && named.some(({ backlog }) => backlog.kind === 'group');
    return named.filter(({ backlog }) => backlog.kind === (isGroup ? 'group' : 'subscription'));
  }

  #isVisible(reader: Reader): boolean {
    const access = this.#access;
    const { kind, name, topic } = reader;
    if (kind === 'group') {
      return access.allows('DESCRIBE', 'GROUP', name) && access.allows('DESCRIBE', 'TOPIC', topic);
    }
    const needed = subscriptionPermissions(
      'DESCRIBE',
      this.#node.image().topics.get(topic),
      reader,
    );
    return needed.every((permission) => access.allows(...permission));
  }
}

async function measure(node: GroupSession, backend: Backend) {
  const round = new Round(node);
  const groups = await measureGroups(round);
  const subscriptions = await measureSubscriptions(round, backend, groups.shareMembers);
  return {
    measurements: [...groups.measurements, ...subscriptions],
    hasAllGroups: groups.isComplete,
    callCount: round.callCount,
  };
}
