/** A group coordinator on a fake partition, and the calls of client groups. */
import * as assert from 'uvu/assert';
import {
  type ClientCall,
  type ClientMember,
  type ClientResponse,
  type Cursor,
  type GroupQueue,
  isClientRequest,
  isClientResponse,
  type OffsetWrite,
} from '#src/groups/client/client-calls.js';
import { type Answer, GROUP, GroupBench, mustBe } from '../group-bench.js';
import { topicCreatedAt } from '../topic-catalog.js';

export function member(clientId: string, topics = ['t'], details = '{}'): ClientMember {
  return { clientId, host: '::1', topics, details };
}

export function queue(partition: number): GroupQueue {
  return { topic: 't', partition };
}

export function write(partition: number, offset: number, clientId: string | null = null) {
  const identity = topicCreatedAt(0);
  return { ...queue(partition), offset, identity, clientId, ageMs: 0 } satisfies OffsetWrite;
}

export class ClientBench extends GroupBench {
  #serial = 0;

  call(call: ClientCall, coordinator = this.coordinator): Answer<ClientResponse> {
    const request = { groupId: GROUP, call };
    const answer: Answer<ClientResponse> = { value: null };
    assert.ok(isClientRequest(request));
    coordinator.serveClient(request, (response) => {
      assert.is(answer.value, null, 'one response');
      assert.ok(isClientResponse(response));
      answer.value = response;
    });
    return answer;
  }

  kindOf(call: ClientCall): string {
    return mustBe(this.call(call)).kind;
  }

  register(sourceId: string, ...members: ClientMember[]): Cursor {
    const serial = ++this.#serial;
    const response = mustBe(this.call({ kind: 'sync', sourceId, serial, members, cursor: null }));
    if (response.kind !== 'synced') throw new Error(JSON.stringify(response));
    return response.cursor;
  }

  poll(sourceId: string, cursor: Cursor): Answer<ClientResponse> {
    return this.call({ kind: 'sync', sourceId, serial: 0, members: null, cursor });
  }

  /** Or the kind of the failure. */
  clientIds(): string[] | string {
    const response = mustBe(this.call({ kind: 'members' }));
    return response.kind === 'members' ? response.members.map((it) => it.clientId) : response.kind;
  }

  /** The partitions that the client holds. */
  lock(clientId: string, ...partitions: number[]): number[] {
    const response = mustBe(this.call({ kind: 'lock', clientId, queues: partitions.map(queue) }));
    if (response.kind !== 'locked') throw new Error(JSON.stringify(response));
    return response.queues.map(({ partition }) => partition);
  }
}
