/** A lane that was lost, looked for until it is open again: what users' clients do, too. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from './connection.js';
import type { Recovery } from './jobs.js';

const RETRY_MS = 100;

/** Where the lane belongs now, and its connection; null when the load is over before that. */
export async function reopen<L>(
  index: number,
  recovery: Recovery<L>,
  connect: (lane: L) => Promise<Connection>,
  isOver: () => boolean,
): Promise<readonly [L, Connection] | null> {
  for (;;) {
    await sleep(RETRY_MS);
    if (isOver()) return null;
    try {
      const lane = await recovery.relocate(index);
      const connection = await connect(lane);
      if (!isOver()) return [lane, connection];
      connection.close();
    } catch {
      // Why it was lost is counted already; nobody being there yet is part of that.
    }
  }
}
