/** Reconnects a lane to its current leader after an error. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isAccessError } from '../client/errors.js';
import type { Recovery } from './jobs.js';
import type { LaneSocket } from './lane-socket.js';

const RETRY_MS = 100;

/** Returns the lane and its connection, or null if the job ends first. Throws access errors. */
export async function reopen<L>(
  index: number,
  recovery: Recovery<L>,
  connect: (lane: L) => Promise<LaneSocket>,
  isOver: () => boolean,
): Promise<readonly [L, LaneSocket] | null> {
  for (;;) {
    await sleep(RETRY_MS);
    if (isOver()) return null;
    try {
      const lane = await recovery.relocate(index);
      const connection = await connect(lane);
      if (!isOver()) return [lane, connection];
      connection.close();
    } catch (error) {
      if (isAccessError(error)) throw error;
      // The original error was counted; failed reconnects belong to the same outage.
    }
  }
}
