/**
 * A cluster of the first release is upgraded node by node: the feature level rises when the last
 * node understands the next one, and not before.
 */
import { Packr } from 'msgpackr';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { applyRecord, liveBrokers } from '#src/control/image/image.js';
import { decodeImage, encodeImage } from '#src/control/image/image-codec.js';
import { FEATURE_ABSENCE_MS } from '#src/control/limits.js';
import { ControlCluster } from '../control-cluster.js';
import { imageWithBrokers } from '../fixtures.js';

const packr = new Packr({ useRecords: false });

/** Three nodes that understand nothing but the first level, node 1 controller. */
async function olderCluster(): Promise<ControlCluster> {
  const cluster = new ControlCluster(3, { featureLevelMax: 1 });
  cluster.elect(1);
  await cluster.advance(5_000, () => liveBrokers(cluster.node(1).plane.image).length === 3);
  return cluster;
}

async function upgrade(cluster: ControlCluster, nodeId: number): Promise<void> {
  const node = cluster.node(nodeId);
  node.kill();
  node.options = { ...node.options, featureLevelMax: 2 };
  node.start();
  if (cluster.leaderId === -1) cluster.elect((nodeId % 3) + 1);
  await cluster.advance(5_000);
  assert.is(node.plane.registration, 'registered');
}

function levels(cluster: ControlCluster): string {
  return cluster.nodes.map(({ shardImage }) => shardImage.featureLevel).join(' ');
}

test('the level rises when the last node is upgraded, whoever is the controller', async () => {
  const cluster = await olderCluster();
  assert.is(levels(cluster), '1 1 1');
  await upgrade(cluster, 2);
  await upgrade(cluster, 1);
  assert.is(cluster.leaderId, 2, 'an upgraded controller, and it knows of the older node');
  assert.is(levels(cluster), '1 1 1');
  await upgrade(cluster, 3);
  assert.is(levels(cluster), '2 2 2');
});

test('a node that is down may come back as it was; a dead one holds back for a while', async () => {
  const cluster = await olderCluster();
  await upgrade(cluster, 2);
  await upgrade(cluster, 1);
  cluster.node(3).kill();
  await cluster.advance(10_000);
  assert.is(liveBrokers(cluster.node(1).plane.image).length, 2);
  assert.is(cluster.node(1).plane.image.featureLevel, 1);
  for (let passedMs = 0; passedMs <= FEATURE_ABSENCE_MS; passedMs += 1_000) {
    cluster.jump(990);
    await cluster.advance(10);
  }
  assert.is(cluster.node(1).plane.image.featureLevel, 2);
});

test('an image above the first level is of a version that the first release refuses', () => {
  const image = { ...imageWithBrokers(3), featureLevel: 1 };
  const versionOf = (bytes: Buffer) => (packr.unpack(bytes) as { version: number }).version;
  assert.is(versionOf(encodeImage(image)), 0);
  const raised = applyRecord(image, { kind: 'feature-level', level: 2 });
  assert.is(versionOf(encodeImage(raised)), 1);
  assert.is(decodeImage(encodeImage(raised)).featureLevel, 2);
  assert.throws(
    () => decodeImage(encodeImage({ ...image, featureLevel: 99 })),
    /feature level 99, known are levels up to 4/,
  );
});

test.run();
