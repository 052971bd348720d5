/** Reconnects a lane to its current leader after an error. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { FrameSocket } from '../client/frame-socket.js';
import type { Recovery } from './jobs.js';

const RETRY_MS = 100;

/** Returns the updated lane and its connection, or null if the job ends first. */
export async function reopen<L>(
  index: number,
  recovery: Recovery<L>,
  connect: (lane: L) => Promise<FrameSocket>,
  isOver: () => boolean,
): Promise<readonly [L, FrameSocket] | null> {
  for (;;) {
    await sleep(RETRY_MS);
    if (isOver()) return null;
    try {
      const lane = await recovery.relocate(index);
      const connection = await connect(lane);
      if (!isOver()) return [lane, connection];
      connection.close();
    } catch {
      // The original error was counted; failed reconnects belong to the same outage.
    }
  }
}
