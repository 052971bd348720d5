/**
 * A Kafka Streams word count with exactly_once_v2, while brokers are killed. Its cache is off, so
 * the output for a word that occurs n times must be exactly 1, 2, … n. time limit: 900 s
 */
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { Child } from '../support/child.js';
import { javaArguments, missingJavaClient } from '../support/clients.js';
import { TestCluster } from '../support/cluster.js';
import { EAGER_CLEANER } from '../support/eager-compaction.js';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { sleep, waitFor } from '../support/wait-for.js';
import { REPOSITORY } from '../tidy/source-tree.js';
import { eventuallyEqual } from './drivers/client-matrix.js';
import type { Producer } from './drivers/driver.js';
import { JavaDriver } from './drivers/java.js';
import { GROUPS_AT_ONCE } from './group-scenarios.js';

const SOURCE = join(REPOSITORY, 'test/conformance/java/WordCount.java');
const CHANGELOG = 'word-count-store-changelog';
const KILLS = 20;
const WAIT = { timeoutMs: 180_000, everyMs: 1_000 };

/** Writes random lines to the input topic, and knows what the application must output. */
class Input {
  readonly expected: Record<string, number[]> = {};
  wordCount = 0;
  readonly #random = new Prng(1);
  readonly #producer: Producer;

  constructor(producer: Producer) {
    this.#producer = producer;
  }

  async write(words: readonly string[]): Promise<void> {
    await this.#producer.send('lines', [[String(this.wordCount), words.join(' ')]]);
    this.wordCount += words.length;
    for (const word of words) {
      this.expected[word] ??= [];
      this.expected[word].push(this.expected[word].length + 1);
    }
  }

  async writeDuring(work: Promise<unknown>): Promise<void> {
    const isDone = work.then(() => true);
    while (!(await Promise.race([isDone, sleep(50, false)]))) {
      await this.write(Array.from({ length: 8 }, () => `word-${this.#random.int(0, 50)}`));
    }
  }
}

const started: Child[] = [];

/** Starts with an empty state directory. */
async function startApplication(cluster: TestCluster): Promise<Child> {
  const application = new Child('java', [
    `-Djava.io.tmpdir=${tempDir('streams')}`,
    ...javaArguments(),
    SOURCE,
    `bootstrap.servers=${cluster.bootstrap.join()}`,
    'application.id=word-count',
    'processing.guarantee=exactly_once_v2',
    'statestore.cache.max.bytes=0',
    'main.consumer.session.timeout.ms=10000',
    'topic.segment.ms=2000',
    'topic.min.cleanable.dirty.ratio=0.01',
  ]);
  started.push(application);
  await application.line(/^state RUNNING$/, WAIT.timeoutMs);
  return application;
}

/** After each kill a new word must pass the topology, so that the next one hits it at work. */
async function killBrokers(cluster: TestCluster, input: Input, application: Child, count: number) {
  for (let kill = 0; kill < count; kill++) {
    await input.writeDuring(cluster.crashAndRestart([(kill % 3) + 1]));
    const word = `probe-${input.wordCount}`;
    await input.write([word]);
    await input.writeDuring(application.line(new RegExp(`^counted ${word}$`), WAIT.timeoutMs));
  }
}

async function output(java: JavaDriver): Promise<Record<string, number[]>> {
  const counts: Record<string, number[]> = {};
  for (const [, key, count] of await java.read('counts', 'read_committed')) {
    const word = String(key);
    counts[word] ??= [];
    counts[word].push(Number(count));
  }
  return counts;
}

testWith(missingJavaClient())(`counts are exact through ${KILLS} kills and a restore`, async () => {
  const cluster = await TestCluster.start({ settings: [GROUPS_AT_ONCE, EAGER_CLEANER] });
  const java = new JavaDriver(cluster.bootstrap);
  try {
    for (const topic of ['lines', 'counts']) await cluster.createTopic(topic, 3);
    const first = await startApplication(cluster);
    const input = new Input(await java.producer());
    // After the restore, only the oldest, cleaned part of the changelog knows this word.
    await input.write(['rare', 'rare']);
    await killBrokers(cluster, input, first, KILLS / 2);

    const isCleaned = async () =>
      (await java.read(CHANGELOG, 'read_uncommitted')).length < input.wordCount / 3;
    await input.writeDuring(waitFor('a cleaned changelog', isCleaned, WAIT));
    await first.kill();
    const second = await startApplication(cluster);
    const restored = second.lines
      .map((line) => Number(/^restored (\d+)$/.exec(line)?.[1] ?? 0))
      .reduce((sum, count) => sum + count);
    console.log(`restored the counts of ${input.wordCount} words from ${restored} records`);
    assert.ok(restored > 0 && restored < input.wordCount / 2);

    await input.write(['rare']);
    await killBrokers(cluster, input, second, KILLS / 2);
    await eventuallyEqual(() => output(java), input.expected);
  } finally {
    await Promise.all([java.close(), ...started.map((application) => application.kill())]);
    await cluster.down();
  }
});

test.run();
