/** Replicas that move, as the metadata log tells it: wishes, facts, and who may remove what. */
import type { VoterId } from '#src/base/partition-key.js';
import { applyRecord, type ClusterImage, type PartitionImage } from '#src/control/image/image.js';
import { decodeImage, encodeImage } from '#src/control/image/image-codec.js';
import { holdersOf, isInitialVoter, isMoving, isNeededAt } from '#src/control/image/moves.js';
import { type MetadataRecord, decodeRecord, encodeRecord } from '#src/control/image/records.js';
import { reconcile } from '#src/control/reconcile.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { idOf, imageHash, imageWithBrokers } from '../fixtures.js';

const TOPIC_ID = idOf('topic', 1);

class Story {
  image: ClusterImage = imageWithBrokers(4);

  constructor() {
    const [one, two, three] = [this.voter(1), this.voter(2), this.voter(3)];
    const voters = [one, two, three];
    const topic = { name: 'a', topicId: TOPIC_ID, configs: {}, voters, partitions: [[0, 1, 2]] };
    this.add({ kind: 'create-topic', ...topic });
  }

  voter(nodeId: number): VoterId {
    const directoryId = this.image.brokers.get(nodeId)?.directoryId ?? '';
    return { nodeId, directoryId };
  }

  get partition(): PartitionImage {
    return this.image.topicsById.get(TOPIC_ID)?.partitions[0] as PartitionImage;
  }

  add(record: MetadataRecord): void {
    this.image = applyRecord(this.image, decodeRecord(encodeRecord(record)));
    assert.is(imageHash(decodeImage(encodeImage(this.image))), imageHash(this.image));
  }

  /** Returns the number of the wish. */
  wish(...nodeIds: number[]): number {
    const voters = nodeIds.map((id) => this.voter(id));
    const partitions = [[0, nodeIds.map((_, i) => i)]] as const;
    this.add({ kind: 'move-partitions', topicId: TOPIC_ID, voters, partitions });
    return this.image.appliedOffset;
  }

  fact(followed: number, marks: number, ...nodeIds: number[]): void {
    const voters = nodeIds.map((id) => this.voter(id));
    const fact = { topicId: TOPIC_ID, partition: 0, voters, followed, marks };
    this.add({ kind: 'partition-voters', ...fact });
  }

  /** What a node that has a replica does with it. */
  fateAt(nodeId: number): string {
    const { image } = this;
    const local = [{ topicId: TOPIC_ID, topic: 'a', partition: 0 }];
    const self = this.voter(nodeId);
    const [action] = reconcile({ image, self, local, isCurrent: true, topicIds: null });
    return action?.kind ?? 'keep';
  }
}

const ids = (voters: readonly VoterId[]): number[] => voters.map(({ nodeId }) => nodeId);

test('a replica goes only when a fact that follows the newest wish leaves it out', () => {
  const story = new Story();
  assert.is(isMoving(story.partition), false);
  const wish = story.wish(4, 2, 3);
  assert.equal(ids(holdersOf(story.partition)), [4, 2, 3, 1]);
  assert.is(isMoving(story.partition), true);
  assert.is(story.fateAt(1), 'keep');
  story.fact(wish, 3, 4, 1, 2, 3);
  assert.is(story.fateAt(1), 'keep');
  story.fact(wish, 4, 4, 2, 3);
  assert.is(isMoving(story.partition), false);
  assert.is(story.fateAt(1), 'delete');
  // Somebody wants it back: until a leader has followed that, nothing goes anywhere.
  story.wish(1, 2, 3);
  assert.is(story.fateAt(1), 'keep');
  assert.is(story.fateAt(4), 'keep');
});

test('what a move began with is kept until it is over, however often it is changed', () => {
  const story = new Story();
  const before = (): number[] | undefined => story.partition.move?.before?.map((id) => id.nodeId);
  let wish = story.wish(4, 2, 3);
  story.fact(wish, 3, 4, 1, 2, 3);
  assert.equal(before(), [1, 2, 3]);
  wish = story.wish(4, 2);
  assert.equal(before(), [1, 2, 3]);
  story.fact(wish, 4, 4, 2, 3);
  story.fact(wish, 5, 4, 2);
  assert.is(before(), undefined);
  story.wish(1);
  assert.equal(before(), [4, 2]);
});

test('facts come in the order of the log, however they are told', () => {
  const story = new Story();
  const wish = story.wish(4, 2, 3);
  story.fact(wish, 4, 4, 2, 3);
  story.fact(wish, 3, 4, 1, 2, 3);
  assert.equal(ids(story.partition.move?.voters ?? []), [4, 2, 3]);
});

test('who was there from the beginning may vote at once, later ones may not', () => {
  const story = new Story();
  const wish = story.wish(4, 2, 3);
  assert.is(isInitialVoter(story.partition, story.voter(1)), true);
  assert.is(isInitialVoter(story.partition, story.voter(4)), false);
  story.fact(wish, 4, 4, 2, 3);
  for (const nodeId of [1, 2, 3, 4]) {
    assert.is(isInitialVoter(story.partition, story.voter(nodeId)), false, `node ${nodeId}`);
  }
});

test('a new disk takes the place of the old one in every wish', () => {
  const story = new Story();
  const old = story.voter(3);
  const to = idOf('directory', 33);
  const quorum = [story.voter(1), story.voter(2), { nodeId: 3, directoryId: to }];
  story.add({ kind: 'replace-directory', nodeId: 3, from: old.directoryId, to, quorum });
  assert.equal(story.partition.replicas[2], { nodeId: 3, directoryId: to });
  assert.equal(ids(holdersOf(story.partition)), [1, 2, 3]);
  assert.is(isNeededAt(story.partition, { nodeId: 3, directoryId: to }), true);
  assert.equal(story.image.quorum, { voters: quorum, number: story.image.appliedOffset });
  assert.is(story.image.brokers.get(3)?.isFenced, true);
  assert.is(story.image.loads.get(3)?.replicas, 1);
});

test.run();
