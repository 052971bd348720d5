/**
 * What members may bring with them: the group's record has one of the protocols that they offer,
 * and must fit into a batch of its topic.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { OFFSETS_BATCH_BYTES_MAX, TEXT_BYTES_MAX } from '#src/groups/limits.js';
import { GroupBench, mustBe } from '../group-bench.js';

const KB = 1_000;
/** message.max.bytes, if nobody sets it. */
const USUAL_BATCH_BYTES_MAX = 1_048_588;

/** Names of protocols, with kilobytes of metadata. */
function offer(sizes: Readonly<Record<string, number>>) {
  return Object.entries(sizes).map(([name, size]) => [name, 'm'.repeat(size * KB)] as const);
}

test('only the protocol that is chosen counts against the record', () => {
  const bench = new GroupBench();
  const protocols = offer({ range: 400, sticky: 400 });
  const { memberId, generationId } = mustBe(bench.join('', { protocols }));
  const assignments = { [memberId]: 'a'.repeat(300 * KB) };
  assert.is(mustBe(bench.sync(memberId, generationId, assignments)).error, null);
  bench.failover();
  assert.is(bench.state(), 'Stable');
  assert.is(mustBe(bench.sync(memberId, generationId)).assignment.length, 300 * KB);
});

test('no member may bring a protocol to choose whose metadata would not fit', () => {
  const bench = new GroupBench();
  const { memberId } = mustBe(bench.join('', { protocols: offer({ range: 400, sticky: 400 }) }));
  const large = mustBe(bench.join('', { protocols: offer({ range: 1, sticky: 700 }) }));
  assert.is(large.error, 'GROUP_MAX_SIZE_REACHED');
  assert.is(bench.state(), 'CompletingRebalance', 'nobody else is disturbed');
  const grown = mustBe(bench.join(memberId, { protocols: offer({ range: 400, sticky: 1_001 }) }));
  assert.is(grown.error, 'GROUP_MAX_SIZE_REACHED');
  const small = bench.join('', { protocols: offer({ range: 500 }) });
  assert.is(small.value, null, 'it waits for the first member');
});

test('what a member offers in all protocols together is bounded', () => {
  const bench = new GroupBench();
  const offers = offer({ a: 900, b: 900, c: 900, d: 900 });
  assert.is(mustBe(bench.join('', { protocols: offers })).error, null);
  const more = [...offers, ...offer({ e: 900 })];
  const refused = mustBe(bench.join('', { groupId: 'other', protocols: more }));
  assert.is(refused.error, 'GROUP_MAX_SIZE_REACHED');
});

test('the largest group fits into a batch of its topic, not into one of any other', () => {
  const bench = new GroupBench();
  const name = 'n'.repeat(TEXT_BYTES_MAX);
  const names = { groupId: name, clientId: name, protocolType: name };
  const joined = bench.join('', { ...names, protocols: offer({ [name]: 930 }) });
  assert.is(mustBe(joined).error, null);
  const bytes = Math.max(...bench.partition.batches.map((batch) => batch.length));
  assert.ok(bytes > USUAL_BATCH_BYTES_MAX && bytes < OFFSETS_BATCH_BYTES_MAX, `${bytes} bytes`);
});

test.run();
