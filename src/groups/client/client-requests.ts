/**
 * Serves the calls of client groups on an active coordinator. A response waits until the group's
 * records are committed and a quorum has confirmed the coordinator, so a deposed one neither lists
 * members nor renews a lock. Only responses that promise nothing, such as polls, skip this.
 */
import type { StoreDone } from '../group-environment.js';
import type { GroupStateMachine } from '../group-state-machine.js';
import { GROUPS_MAX } from '../limits.js';
import type { TopicCatalog } from '../offsets/topic-identity.js';
import {
  type ClientRequest,
  type ClientResponse,
  type CommitCall,
  DONE,
  type RespondClient,
  refused,
  type SyncCall,
  UNAVAILABLE,
} from './client-calls.js';
import type { ClientGroup } from './client-group.js';
import { commitOffsets, committedOffsets } from './client-offsets.js';

export type ClientPorts = {
  readonly machine: GroupStateMachine;
  readonly catalog: TopicCatalog;
  deleteGroup(done: StoreDone): void;
};

export function serveClient(ports: ClientPorts, request: ClientRequest, done: RespondClient): void {
  const { machine, catalog } = ports;
  const { groupId, call } = request;
  const confirm = (response: ClientResponse): void =>
    whenCommitted(machine, groupId, done, () => {
      machine.env.confirm((isCoordinator) => done(isCoordinator ? response : UNAVAILABLE));
    });
  if (call.kind === 'list') return done({ kind: 'groups', groupIds: [...machine.groups.keys()] });
  const refusal = refusalOf(machine, request);
  if (refusal !== null) return done(refused(refusal));
  const found = machine.groups.get(groupId);
  const group = found?.type === 'client' ? found : undefined;
  switch (call.kind) {
    case 'sync':
      return sync(machine, groupId, group, call, done);
    case 'members':
      return group?.members.isComplete === false ? done(UNAVAILABLE) : confirm(membersOf(group));
    case 'lock': {
      const { locks } = machine.openClientGroup(groupId);
      const queues = locks.lock(call.clientId, call.queues, call.callId);
      return confirm({ kind: 'locked', queues });
    }
    case 'withdraw-lock':
      group?.locks.withdraw(call.clientId, call.queues, call.callId);
      return confirm(DONE);
    case 'prepare-unlock': {
      if (group === undefined) return confirm(DONE);
      const queues = group.locks.heldSince(call.clientId, call.queues, call.ageMs);
      return done({ kind: 'prepared', queues, stamp: group.locks.stamp });
    }
    case 'unlock': {
      const { clientId, queues, stamp } = call;
      const isStale = stamp !== undefined && stamp.instanceId !== group?.locks.stamp.instanceId;
      if (isStale) return done({ kind: 'stale' });
      group?.locks.unlock(clientId, queues, stamp?.renewals);
      return confirm(DONE);
    }
    case 'commit':
    case 'reset':
      return commit(ports, groupId, group, call, done);
    case 'committed': {
      const offsets = committedOffsets(machine, catalog, groupId, call.topic);
      return confirm({ kind: 'offsets', offsets });
    }
    case 'delete':
      if (found === undefined) return confirm(DONE);
      return ports.deleteGroup((error) => {
        if (error === 'NON_EMPTY_GROUP') done(refused('has members: stop them first'));
        else done(error === null ? DONE : UNAVAILABLE);
      });
  }
}

function refusalOf({ groups }: GroupStateMachine, { groupId, call }: ClientRequest): string | null {
  const group = groups.get(groupId);
  if (group === undefined) {
    const mayCreate = ['sync', 'lock', 'commit', 'reset'].includes(call.kind);
    return mayCreate && groups.size >= GROUPS_MAX ? 'is one too many for its coordinator' : null;
  }
  if (group.type === 'share') return 'is a Kafka share group';
  return group.type === 'client' || group.isUnused ? null : 'is in use by Kafka consumers';
}

function sync(
  machine: GroupStateMachine,
  groupId: string,
  known: ClientGroup | undefined,
  { sourceId, serial, members, cursor }: SyncCall,
  done: RespondClient,
): void {
  if (members === null) {
    if (known?.members.renew(sourceId, serial) !== true) return done(DONE);
    return known.watch.poll(sourceId, cursor, done);
  }
  if (known === undefined && members.length === 0) return done(DONE);
  const group = machine.openClientGroup(groupId);
  if (!group.members.offer(sourceId, serial, members)) return done(refused('is too large'));
  whenCommitted(machine, groupId, done, () => done(group.watch.changesSince(cursor)));
}

function membersOf(group: ClientGroup | undefined): ClientResponse {
  const members = [...(group?.members.all.values() ?? [])]
    .map(({ clientId, host, details }) => ({ clientId, host, details }))
    .sort((a, b) => (a.clientId < b.clientId ? -1 : 1));
  return { kind: 'members', members };
}

function commit(
  { machine, catalog }: ClientPorts,
  groupId: string,
  group: ClientGroup | undefined,
  call: CommitCall,
  done: RespondClient,
): void {
  const isReset = call.kind === 'reset';
  const offsets = call.offsets.filter((offset) => isReset || !group?.watch.isSuperseded(offset));
  const announce = isReset ? group?.watch.beginReset(offsets) : undefined;
  group?.noteReaders(offsets);
  commitOffsets(machine, catalog, { groupId, offsets }, (response) => {
    if (response === DONE) announce?.();
    done(response);
  });
}

function whenCommitted(
  { ledger }: GroupStateMachine,
  groupId: string,
  done: RespondClient,
  then: () => void,
): void {
  ledger.groupWriter.write(groupId, [], (error) => (error === null ? then() : done(UNAVAILABLE)));
}
