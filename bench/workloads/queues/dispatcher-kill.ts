/**
 * Kills a dispatcher while a share consumer and two HTTP consumers on the other nodes hold leases.
 * A run is valid only if they can still acknowledge every message afterwards.
 */
import type { Metric, RunOutcome, Size, Workload } from '../workload.js';
import { KafkaSession } from './kafka-session.js';
import { Queue, QUEUE_ID, type Received } from './queue.js';

const HELD_EACH = 500;
const MESSAGE = { value: 'x'.repeat(1_024) };

const REDELIVERED: Metric = { name: 'redeliveries', unit: '', better: 'lower' };
const HELD: Metric = { name: 'messages held', unit: '', better: 'higher' };
const PAUSE: Metric = { name: 'failover', unit: 'ms', better: 'lower' };

export const DISPATCHER_KILL: Workload = {
  name: 'queue-dispatcher-kill',
  id: QUEUE_ID,
  key: 'QUEUE-k9',
  title: 'kill -9 of the dispatcher while consumers on other nodes hold 1 KiB messages',
  durability: 'synced',
  isAlone: true,
  metrics: [REDELIVERED, HELD, PAUSE],
  async prepare(system, size) {
    const queue = await Queue.open(await system.cluster(), 'on-follower');
    const run = () => KafkaSession.run(queue, (session) => runOnce(queue, session, size));
    return { run, close: () => queue.close() };
  },
};

async function runOnce(queue: Queue, session: KafkaSession, size: Size): Promise<RunOutcome> {
  const { leaderId, dispatcherId } = await queue.restoredPlacement();
  const send = (count: number) => queue.send(leaderId, new Array(count).fill(MESSAGE));
  await send(HELD_EACH);
  let heldCount = await session.fetch(HELD_EACH);
  const held = new Map<number, Received[]>();
  for (const nodeId of queue.nodesExcept(dispatcherId)) {
    await send(HELD_EACH);
    const messages = await queue.receive(nodeId, HELD_EACH, 0);
    held.set(nodeId, messages);
    heldCount += messages.length;
  }
  await send(1);

  const { pauseMs, messages } = await queue.failOver(dispatcherId);
  try {
    // Long enough for the controller to fence the node, which ends the leases of its consumers.
    messages.push(...(await queue.receive(leaderId, HELD_EACH, 2 * size.afterKillMs)));
    for (const [nodeId, leased] of held) await queue.ack(nodeId, leased);
  } finally {
    await queue.cluster.restart(dispatcherId);
  }
  const values = {
    [REDELIVERED.name]: messages.length - 1,
    [HELD.name]: heldCount,
    [PAUSE.name]: pauseMs,
  };
  return { values, faults: [] };
}
