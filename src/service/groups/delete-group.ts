/** Deletes a group without members, with its offsets or the subscriptions that it created. */
import { mapInChunks } from '../../base/map-in-chunks.js';
import { shareGroupTopics } from '../../control/image/subscriptions.js';
import type { MainService } from '../service.js';
import { callCoordinator } from './call-coordinator.js';
import { describeGroup } from './describe-groups.js';
import { groupNotEmpty, noCoordinator, refusalOf } from './group-refusal.js';

export async function deleteGroup(service: MainService, groupId: string): Promise<void> {
  service.access.require('DELETE', 'GROUP', groupId);
  const { type, members } = await describeGroup(service, groupId);
  if (members.length > 0) throw groupNotEmpty(groupId);
  // Subscriptions go first, so that a retry finds what a failure left.
  const topics = type === 'share' ? shareGroupTopics(service.image(), groupId) : [];
  await mapInChunks(topics, (topic) => service.queues.unsubscribe({ topic, name: groupId }));
  const response = await callCoordinator(service, 'deleteGroup', { groupId });
  if (response === null) throw noCoordinator(groupId);
  if (response.error !== null) throw refusalOf(response.error, 'delete', groupId);
}
