/**
 * The names of virtual hosts, exchanges and queues as topics and in ACLs. They keep their prefixes,
 * so that one prefixed ACL covers a virtual host or a family of names. Pure.
 *
 *     virtual host   /               prod
 *     itself         (open to all)   prod.
 *     exchange logs  exchange:logs   prod.exchange:logs
 *     queue jobs     jobs            prod.jobs
 *     queue a:b      a-b-<hash>      prod.a-b-<hash>
 */
import { createHash } from 'node:crypto';
import { isInternalTopic } from '../../../base/partition-key.js';
import type { ClusterImage } from '../image.js';
import { needsOwnTopic } from '../reserved-names.js';
import { refuseCollision, refuseTopicName } from '../topic-name.js';
import { findQueue } from './lookup.js';
import { keyOf } from './topology-image.js';
import { DEFAULT_VHOST, type Named } from './topology-types.js';

/** With the hash, these keep a name within the 249 characters of a topic. */
const VHOST_LENGTH_MAX = 64;
const STEM_LENGTH_MAX = 230;

/** Its only dot is at the end, so the prefix of one virtual host never covers another. */
export function vhostResource(vhost: string): string {
  if (vhost === DEFAULT_VHOST) return '';
  const legal = vhost.replace(/[^\w-]/g, '_').slice(0, VHOST_LENGTH_MAX);
  return legal === vhost ? `${vhost}.` : `${legal}-${digest(vhost)}.`;
}

export function exchangeResource({ vhost, name }: Named): string {
  return `${vhostResource(vhost)}exchange:${name}`;
}

/** Starts the resource of every queue whose name starts with `name`. */
export function queueResourcePrefix({ vhost, name }: Named): string {
  return (vhostResource(vhost) + name.replace(/[^\w.-]/g, '-')).slice(0, STEM_LENGTH_MAX);
}

/** The name of the queue's topic, or the name that a declaration would give it. */
export function queueResource(image: ClusterImage, ref: Named): string {
  const { vhost, name } = ref;
  const existing = findQueue(image, vhost, name);
  if (existing !== undefined) return existing.topic;
  const plain = vhostResource(vhost) + name;
  const isTaken = image.topics.has(plain) || isInternalTopic(plain) || needsOwnTopic(image, plain);
  return isTaken || refuseTopicName(plain) || refuseCollision(image.foldedNames, plain)
    ? `${queueResourcePrefix(ref)}-${digest(keyOf(vhost, name))}`
    : plain;
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 12);
}
