/**
 * Runs async code in simulated time. All promise callbacks of one event run before the next event,
 * so their order depends only on the seed.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Violation, type World } from '../world.js';

const POLL_MS = 250;
const EVENTS_MAX = 2_000_000;

/** Runs events until `main` ends. Any unhandled rejection, of a client or a broker, is thrown. */
export async function runTasks(world: World, main: () => Promise<void>): Promise<void> {
  const failures: unknown[] = [];
  const fail = (error: unknown) => failures.push(error);
  let isDone = false;
  process.on('unhandledRejection', fail);
  main().then(() => {
    isDone = true;
  }, fail);
  try {
    while (!isDone && failures.length === 0) {
      const { events } = world;
      if (events > EVENTS_MAX) throw new Violation('L6', 'a node is in a busy loop');
      world.runUntil(Number.POSITIVE_INFINITY, () => world.events > events);
      await nextTurn();
    }
  } finally {
    await nextTurn();
    process.off('unhandledRejection', fail);
  }
  if (failures.length > 0) throw failures[0];
}

export function sleep(world: World, ms: number): Promise<void> {
  return new Promise((resolve) => world.after(ms, resolve));
}

/** Waits until `pending` has nothing to report. After a minute, its report is a violation. */
export async function eventually(
  world: World,
  invariant: string,
  pending: () => string | undefined,
): Promise<void> {
  const deadlineMs = world.nowMs + 60_000;
  for (let reason = pending(); reason !== undefined; reason = pending()) {
    if (world.nowMs > deadlineMs) throw new Violation(invariant, reason);
    await sleep(world, POLL_MS);
  }
}

/** Waits for a task, with the time limit of {@link eventually}. */
export function within(
  world: World,
  invariant: string,
  name: string,
  task: Promise<unknown>,
): Promise<void> {
  let isDone = false;
  void task.then(() => {
    isDone = true;
  });
  return eventually(world, invariant, () => (isDone ? undefined : `${name} does not finish`));
}
