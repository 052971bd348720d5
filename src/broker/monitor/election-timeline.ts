/**
 * The recent elections of the whole cluster, in memory. A node folds its own wins into bursts and
 * sends them to its peers. A new link gets all known bursts, so the history outlives any one node.
 * Reading joins the bursts of all winners, which makes a failover one event. Main thread.
 */
import { isCount, isText, listOf, shape } from '../../base/checks.js';
import type { Clock } from '../../base/clock.js';
import { groupBy } from '../../base/group-by.js';
import { METADATA_TOPIC } from '../../base/partition-key.js';
import type { NodeId, WallMs } from '../../base/units.js';
import { randomUuid } from '../../base/uuid.js';
import type {
  Election,
  ElectionEvent,
  ElectionReason,
} from '../../service/cluster/cluster-types.js';

/** A longer interval without an election ends a burst or an event. */
const GAP_MS_MAX = 2_000;
/** Per kind, so that the elections of new topics cannot push out a failover. */
const BURSTS_MAX = 60;
const EXAMPLES_MAX = 5;

/** One failure shows as several reasons, depending on how each replica noticed it. */
const CAUSES: Readonly<Record<ElectionReason, string>> = {
  start: 'start',
  'link-closed': 'failure',
  'link-silent': 'failure',
  timeout: 'failure',
  transfer: 'transfer',
  recovery: 'recovery',
};

export type Win = Omit<Election, 'leaderId'> & { readonly reason: ElectionReason };

/** Wins of one node for one reason. Of two versions, the one with the higher count is newer. */
type Burst = {
  readonly id: string;
  readonly nodeId: NodeId;
  readonly group: ElectionEvent['group'];
  readonly reason: ElectionReason;
  readonly firstMs: WallMs;
  lastMs: WallMs;
  count: number;
  readonly elections: Election[];
};

export type ElectionsMessage = { readonly kind: 'elections'; readonly bursts: readonly Burst[] };

const isElection = shape({
  topic: isText,
  partition: isCount,
  leaderId: isCount,
  leaderEpoch: isCount,
});
const isMessage = shape({
  kind: (kind) => kind === 'elections',
  bursts: listOf(
    shape({
      id: isText,
      nodeId: isCount,
      group: (group) => group === 'metadata' || group === 'partitions',
      reason: (reason) => typeof reason === 'string' && Object.hasOwn(CAUSES, reason),
      firstMs: isCount,
      lastMs: isCount,
      count: isCount,
      elections: listOf(isElection),
    }),
  ),
});

export function isElectionsMessage(message: unknown): message is ElectionsMessage {
  return isMessage(message);
}

export type ElectionTimelineOptions = {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly peers: () => Iterable<NodeId>;
  readonly send: (to: NodeId, message: ElectionsMessage) => void;
};

export class ElectionTimeline {
  readonly #options: ElectionTimelineOptions;
  readonly #bursts = new Map<string, Burst>();
  /** This node's latest burst, by group and reason. */
  readonly #latest = new Map<string, Burst>();
  readonly #unsent = new Set<Burst>();

  constructor(options: ElectionTimelineOptions) {
    this.#options = options;
  }

  /** Records elections that this node has just won. */
  record(wins: readonly Win[]): void {
    const nowMs = Math.floor(this.#options.clock.wallMs());
    for (const { reason, ...election } of wins) {
      const group = election.topic === METADATA_TOPIC ? 'metadata' : 'partitions';
      const burst = this.#openBurst(group, reason, nowMs);
      burst.lastMs = nowMs;
      burst.count++;
      if (burst.count <= EXAMPLES_MAX)
        burst.elections.push({ ...election, leaderId: burst.nodeId });
      this.#unsent.add(burst);
    }
  }

  /** Sends the bursts that have changed. */
  tick(): void {
    if (this.#unsent.size === 0) return;
    const { peers, send } = this.#options;
    for (const peer of peers()) send(peer, { kind: 'elections', bursts: [...this.#unsent] });
    this.#unsent.clear();
  }

  onLinkUp(peer: NodeId): void {
    if (this.#bursts.size === 0) return;
    this.#options.send(peer, { kind: 'elections', bursts: [...this.#bursts.values()] });
  }

  onMessage({ bursts }: ElectionsMessage): void {
    for (const burst of bursts) {
      if (burst.count > (this.#bursts.get(burst.id)?.count ?? 0)) this.#bursts.set(burst.id, burst);
    }
    this.#trim();
  }

  /** Newest first. */
  events(): ElectionEvent[] {
    return this.#byKind()
      .flatMap(splitAtGaps)
      .map(toEvent)
      .sort((a, b) => b.firstMs - a.firstMs);
  }

  #openBurst(group: Burst['group'], reason: ElectionReason, nowMs: WallMs): Burst {
    const key = `${group} ${reason}`;
    const latest = this.#latest.get(key);
    const isOpen = latest !== undefined && Math.abs(nowMs - latest.lastMs) <= GAP_MS_MAX;
    if (isOpen && group === 'partitions') return latest;
    const times = { firstMs: nowMs, lastMs: nowMs };
    const { self: nodeId } = this.#options;
    const burst = { id: randomUuid(), nodeId, group, reason, ...times, count: 0, elections: [] };
    this.#latest.set(key, burst);
    this.#bursts.set(burst.id, burst);
    this.#trim();
    return burst;
  }

  #trim(): void {
    for (const bursts of this.#byKind()) {
      for (const { id } of bursts.slice(0, -BURSTS_MAX)) this.#bursts.delete(id);
    }
  }

  /** Each list is sorted, oldest first. */
  #byKind(): Burst[][] {
    const sorted = [...this.#bursts.values()].sort((a, b) => a.firstMs - b.firstMs);
    const kindOf = ({ group, reason }: Burst) => (group === 'metadata' ? group : CAUSES[reason]);
    return [...groupBy(sorted, kindOf).values()];
  }
}

/** Every election of a controller stays an event of its own. */
function splitAtGaps(bursts: readonly Burst[]): Burst[][] {
  const runs: Burst[][] = [];
  let lastMs = -Infinity;
  for (const burst of bursts) {
    if (burst.group === 'metadata' || burst.firstMs - lastMs > GAP_MS_MAX) runs.push([]);
    runs.at(-1)?.push(burst);
    lastMs = Math.max(lastMs, burst.lastMs);
  }
  return runs;
}

function toEvent(bursts: readonly Burst[]): ElectionEvent {
  const countOf = (some: readonly Burst[]) => some.reduce((sum, { count }) => sum + count, 0);
  const { group, firstMs } = bursts[0] as Burst;
  const [reason] = [...groupBy(bursts, (burst) => burst.reason)].reduce((most, next) =>
    countOf(next[1]) > countOf(most[1]) ? next : most,
  );
  return {
    group,
    firstMs,
    lastMs: Math.max(...bursts.map(({ lastMs }) => lastMs)),
    reason,
    count: countOf(bursts),
    winners: [...groupBy(bursts, ({ nodeId }) => nodeId)]
      .map(([nodeId, own]) => ({ nodeId, count: countOf(own) }))
      .sort((a, b) => a.nodeId - b.nodeId),
    elections: bursts.flatMap(({ elections }) => elections).slice(0, EXAMPLES_MAX),
  };
}
