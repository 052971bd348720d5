/** The diagnosis of simulated consumers, healthy ones above all. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { sumAudits } from '#src/delivery/sum-audits.js';
import type { Diagnosis, Reader } from '#src/service/backlogs/backlog-views.js';
import { diagnose } from '#src/service/backlogs/diagnose.js';
import type { PartitionSample, Sample, SubscriptionDetails } from '#src/service/backlogs/sample.js';
import { commandLine } from '#src/service/backlogs/wording.js';

const GROUP: Reader = { kind: 'group', name: 'billing', topic: 'orders' };
const QUEUE: Reader = { kind: 'subscription', name: 'jobs', topic: 'jobs' };
const AUDIT = sumAudits([]);
const DETAILS: SubscriptionDetails = {
  audit: { ...AUDIT, delivered: 1 },
  isPaused: false,
  isStateFull: false,
  isDeadLetterQueue: false,
  isTimer: false,
  hasDeliveryLimit: false,
  moveRefusal: null,
  longestHolder: null,
  mostAttempted: null,
};

/** A partition with constant rates per second, from a backlog at time 0. */
type Flow = {
  readonly in: number;
  readonly out: number;
  readonly backlog?: number;
  readonly commitS?: number;
  readonly member?: string;
  readonly fields?: Partial<PartitionSample>;
};

function partitionAt(flow: Flow, s: number): PartitionSample {
  const { backlog: initial = 0, commitS = 0, member = 'a' } = flow;
  const arrivedAt = (time: number) => Math.floor(initial + flow.in * time);
  const committedS = commitS === 0 ? s : Math.floor(s / commitS) * commitS;
  const consumed = Math.min(arrivedAt(committedS), Math.floor(flow.out * committedS));
  const backlog = arrivedAt(s) - consumed;
  const ageS = flow.in === 0 ? 600 + s : s - (consumed + 1 - initial) / flow.in;
  return {
    ...{ arrived: arrivedAt(s), consumed, backlog, waiting: backlog, offset: consumed },
    ...{ ageMs: ageS * 1_000, unreadBytes: backlog * 100, deleted: 0, isAtOpenTransaction: false },
    member: { id: member, label: member },
    ...flow.fields,
  };
}

type Setup = Partial<Sample> & { fromS?: number; forS?: number; everyS?: number };

function run(reader: Reader, flows: Flow[], setup: Setup = {}): Diagnosis {
  const { fromS = 100, forS = 90, everyS = 5, ...fields } = setup;
  const samples: Sample[] = [];
  for (let s = fromS; s <= fromS + forS; s += everyS) {
    samples.push({
      atMs: s * 1_000,
      partitions: new Map(flows.map((flow, i) => [i, partitionAt(flow, s)])),
      ...{ unavailableCount: 0, consumerCount: 2, retentionMs: null, retentionBytes: null },
      subscription: reader.kind === 'group' ? null : DETAILS,
      ...fields,
    });
  }
  return diagnose(reader, samples);
}

function queue(flow: Flow, details: Partial<SubscriptionDetails>, setup: Setup = {}): Diagnosis {
  return run(QUEUE, [flow], { subscription: { ...DETAILS, ...details }, ...setup });
}

function kindsOf({ findings }: Diagnosis): string[] {
  return findings.map(({ kind }) => kind);
}

test('a group that keeps up has no finding, whatever its commit interval and the phase', () => {
  const limits = { retentionMs: 3_600_000, retentionBytes: 1e12 };
  for (const commitS of [1, 5, 30, 60]) {
    for (const rate of [0.02, 3, 100_000]) {
      for (const [forS, everyS] of [
        [0, 1],
        [12, 1.05],
        [90, 5.1],
        [90, 20],
      ] as const) {
        for (let fromS = 100; fromS < 160; fromS += 1.7) {
          const flow = { in: rate, out: 1e9, commitS };
          const result = run(GROUP, [flow], { fromS, forS, everyS, ...limits });
          const which = JSON.stringify({ commitS, rate, forS, everyS, fromS });
          assert.equal(result.findings, [], which);
          if (commitS <= 5) assert.is(result.trend, 'ok', which);
        }
      }
    }
  }
});

test('old timestamps are no backlog, and future ones do not hide one', () => {
  const replayed = { in: 50, out: 1e9, commitS: 5, fields: { ageMs: 1e10 } };
  const result = run(GROUP, [replayed], { fromS: 102, retentionMs: 1e9 });
  assert.equal([result.trend, result.findings], ['ok', []]);
  assert.equal(kindsOf(run(GROUP, [{ in: 5, out: 0, fields: { ageMs: 0 } }])), ['stuck']);
});

test('rates and the time to drain are right within a short look at a group', () => {
  for (let fromS = 100; fromS < 105; fromS += 0.5) {
    const flow = { in: 100, out: 300, backlog: 100_000, commitS: 5 };
    const result = run(GROUP, [flow], { fromS, forS: 12, everyS: 1 });
    assert.equal(
      [result.trend, result.arrivalRate, result.consumptionRate],
      ['draining', 100, 300],
    );
    assert.is(result.drainMs, (result.backlog / 200) * 1_000);
    assert.equal(kindsOf(result), ['catching-up']);
  }
});

test('a late reader is measured before it is judged', () => {
  const result = run(GROUP, [{ in: 100, out: 10 }], { forS: 0 });
  assert.equal([result.trend, result.arrivalRate, result.findings], ['measuring', null, []]);
});

test('a growing backlog needs more consumers, or more partitions first', () => {
  const flow = { in: 100, out: 40, commitS: 5 };
  const [few] = run(GROUP, [flow, flow, flow]).findings;
  assert.match(few?.what ?? '', 'is growing: 300/s arrive and 120/s are consumed');
  assert.is(
    few?.help,
    'Add consumers, or make them faster. They need 2.5 times their rate to keep up.',
  );
  const [full] = run(GROUP, [flow, { ...flow, member: 'b' }]).findings;
  assert.is(full?.command, 'lograft topic alter orders --partitions 4');
  assert.is(run(QUEUE, [{ in: 100, out: 100, backlog: 9_000 }]).trend, 'steady');
});

test('a slow member is told from a hot partition', () => {
  const healthy = { in: 100, out: 1e9, commitS: 5 };
  const slow = run(GROUP, [healthy, { in: 100, out: 20, commitS: 5, member: 'b' }]);
  assert.equal(kindsOf(slow), ['slow-consumer', 'falling-behind']);
  assert.match(
    slow.findings[0]?.what ?? '',
    /member b .* consumes 20\/s, and the fastest member 100/,
  );
  const hot = run(GROUP, [healthy, { in: 900, out: 300, commitS: 5, member: 'b' }]);
  assert.equal(kindsOf(hot), ['hot-partition', 'falling-behind']);
  assert.match(hot.findings[0]?.what ?? '', 'Partition 1 is hot');
});

test('a stuck partition names its offset, unless a transaction holds it', () => {
  const flows = [
    { in: 9, out: 1e9 },
    { in: 0, out: 0, backlog: 7 },
  ];
  const stuck = run(GROUP, flows);
  assert.equal([stuck.trend, kindsOf(stuck)], ['stalled', ['stuck']]);
  assert.is(stuck.findings[0]?.command, 'lograft group seek billing orders -p 1 --to 1');
  const blocked = { in: 5, out: 0, fields: { isAtOpenTransaction: true } };
  assert.equal(kindsOf(run(GROUP, [blocked])), ['open-transaction']);
});

test('no consumers: at once for an empty group, but not for consumers that do not register', () => {
  const idle = { in: 0, out: 0, backlog: 7 };
  assert.equal(kindsOf(run(GROUP, [idle], { consumerCount: 0, forS: 0 })), ['no-consumers']);
  assert.equal(kindsOf(run(GROUP, [{ in: 0, out: 0 }], { consumerCount: 0 })), []);
  for (const reader of [GROUP, QUEUE]) {
    assert.equal(kindsOf(run(reader, [idle], { consumerCount: null })), ['no-consumers']);
    const polling = { in: 5, out: 1e9, commitS: 8 };
    assert.equal(kindsOf(run(reader, [polling], { consumerCount: null })), []);
  }
});

test('a queue may be paused, hold dead letters, or be a timer', () => {
  const kinds = (details: Partial<SubscriptionDetails>) =>
    kindsOf(queue({ in: 1, out: 0 }, { audit: AUDIT, ...details }, { consumerCount: null }));
  assert.equal(kinds({ isPaused: true }), ['paused']);
  assert.equal(kinds({ isDeadLetterQueue: true }), ['dead-letters']);
  assert.equal(kinds({ isTimer: true }), []);
});

test('a poison message, blocked dead letters, a full state and a difference are reported', () => {
  const kinds = (details: Partial<SubscriptionDetails>) =>
    kindsOf(queue({ in: 9, out: 99 }, details));
  const message = { partition: 0, offset: 3 };
  assert.equal(kinds({ mostAttempted: { ...message, attempts: 3 } }), []);
  assert.equal(kinds({ mostAttempted: { ...message, attempts: 9 } }), ['poison-message']);
  assert.equal(kinds({ moveRefusal: 'full' }), ['dead-lettering-blocked']);
  assert.equal(kinds({ isStateFull: true }), ['state-full']);
  assert.equal(kinds({ audit: { ...AUDIT, unaccounted: 2 } }), ['audit-mismatch']);
});

test('a long lease is slow only if other messages take much less', () => {
  const longestHolder = {
    consumerId: 'c',
    nodeId: 2,
    count: 1,
    offset: 3,
    partition: 0,
    heldMs: 60_000,
  };
  const details = { longestHolder, audit: { ...AUDIT, pending: { ...AUDIT.pending, leased: 10 } } };
  assert.equal(kindsOf(queue({ in: 50, out: 99 }, details)), ['slow-consumer']);
  assert.equal(kindsOf(queue({ in: 0.1, out: 99 }, details)), []);
  assert.match(
    queue({ in: 1, out: 0 }, details).findings[0]?.what ?? '',
    'A consumer on node 2 holds 1 message, offset 3 of partition 0 for 60 s',
  );
});

test('retention that nears unread records, or has deleted some, comes first', () => {
  const first = (setup: Setup, fields = {}) =>
    run(GROUP, [{ in: 10, out: 0, fields }], { consumerCount: 0, ...setup }).findings[0];
  assert.is(first({ retentionMs: 600_000, retentionBytes: 1e6 })?.kind, 'no-consumers');
  assert.match(first({ retentionMs: 220_000 })?.what ?? '', 'partition 0 in 30 s');
  assert.is(
    first({ retentionBytes: 200_000 })?.command,
    'lograft topic alter orders -c retention.bytes=400000',
  );
  assert.is(
    first({}, { deleted: 1_200 })?.what,
    'Retention or a trim has deleted 1,200 records unread.',
  );
  const [old] = queue({ in: 1, out: 9, fields: { deleted: 5 } }, {}).findings;
  assert.is(old?.severity, 'info');
});

test('a reader without a responding partition is unavailable', () => {
  const result = run(GROUP, [], { unavailableCount: 2 });
  assert.equal([result.trend, kindsOf(result)], ['unavailable', ['unavailable']]);
});

test('names in a command reach the shell as they are', () => {
  assert.is(
    commandLine('group seek', ["a'$(b)", 't'], '-p 1'),
    `lograft group seek 'a'\\''$(b)' t -p 1`,
  );
  assert.is(commandLine('group seek', ['-a', 't'], '-p 1'), 'lograft group seek -p 1 -- -a t');
  assert.is(commandLine('group describe', ["\x1b'\n"]), "lograft group describe $'\\u001b\\'\\n'");
});

test.run();
