/**
 * Checks that a replay of the log equals the live state (S1). At a quiet point it describes the
 * live state, and then loads the log up to there into a second state machine, which never serves.
 */
import { InvariantError } from '../base/assert.js';
import { Deadlines } from '../base/deadlines.js';
import { LograftError } from '../base/errors.js';
import type { MonotonicMs, Offset } from '../base/units.js';
import type { CoordinatorLog } from './coordinator-log.js';
import { Loader } from './loader.js';
import type { StateMachine, StateMachineContext } from './state-machine.js';
import type { Writer } from './writer.js';

const STEP_BYTES = 1024 * 1024;
const EXCERPT_CHARS = 150;

type Description = ReadonlyMap<string, string>;

type Run<Change> = {
  readonly endOffset: Offset;
  readonly live: Description;
  readonly replayed: StateMachine<Change>;
  readonly loader: Loader<Change>;
};

export class ReplayCheck<Change> {
  readonly #log: CoordinatorLog;
  readonly #machine: StateMachine<Change>;
  readonly #writer: Writer<Change>;
  readonly #create: (context: StateMachineContext<Change>) => StateMachine<Change>;
  #run: Run<Change> | null = null;
  #notBeforeMs: MonotonicMs = -Infinity;

  constructor(
    log: CoordinatorLog,
    machine: StateMachine<Change>,
    writer: Writer<Change>,
    create: (context: StateMachineContext<Change>) => StateMachine<Change>,
  ) {
    this.#log = log;
    this.#machine = machine;
    this.#writer = writer;
    this.#create = create;
  }

  /** Throws if the states differ. */
  step(nowMs: MonotonicMs, intervalMs: number): void {
    if (intervalMs === 0 || nowMs < this.#notBeforeMs) return;
    this.#run ??= this.#maybeStart();
    const run = this.#run;
    if (run === null) return;
    const progress = replaySome(run);
    if (progress === 'more') return;
    this.#run = null;
    this.#notBeforeMs = nowMs + intervalMs;
    if (progress === 'done') this.#compare(run);
  }

  #maybeStart(): Run<Change> | null {
    const log = this.#log;
    const isQuiet = this.#writer.isIdle && log.highWatermark === log.logEndOffset;
    if (!isQuiet || this.#machine.hasUnwrittenChanges === true) return null;
    const replayed = this.#create(replayContext());
    const loader = new Loader(log, replayed);
    return { endOffset: log.logEndOffset, live: describe(this.#machine), replayed, loader };
  }

  #compare({ endOffset, live, replayed }: Run<Change>): void {
    if ((replayed.conflictCount ?? 0) > (this.#machine.conflictCount ?? 0)) {
      throw new InvariantError(`the records before offset ${endOffset} contradict each other (S1)`);
    }
    const logged = describe(replayed);
    for (const key of new Set([...live.keys(), ...logged.keys()])) {
      const [ours = '', theirs = ''] = [live.get(key), logged.get(key)];
      if (live.get(key) === logged.get(key)) continue;
      let at = 0;
      while (at < ours.length && ours[at] === theirs[at]) at++;
      const from = Math.max(0, at - EXCERPT_CHARS);
      const excerpt = (text: string): string => text.slice(from, at + EXCERPT_CHARS);
      const values = {
        key: key.slice(0, EXCERPT_CHARS),
        live: excerpt(ours),
        log: excerpt(theirs),
      };
      const problem = `a replay up to offset ${endOffset} differs from the live state (S1)`;
      throw new InvariantError(`${problem} ${JSON.stringify(values)}`);
    }
  }
}

/** A trimmed or unreadable log ends the check without a verdict. Scrubbing reports corruption. */
function replaySome({ loader, endOffset }: Run<unknown>): 'more' | 'done' | 'abandoned' {
  if (loader.isBehindLogStart) return 'abandoned';
  try {
    return loader.step(endOffset, STEP_BYTES) ? 'done' : 'more';
  } catch (error) {
    if (error instanceof LograftError && loader.hasReadFailed) return 'abandoned';
    throw error;
  }
}

function describe<Change>(machine: StateMachine<Change>): Description {
  if (machine.describeState !== undefined) return machine.describeState();
  if (machine.kind === 'delta') return new Map([['state', machine.snapshot().toString()]]);
  const description = new Map<string, string>();
  const changes = machine.snapshot();
  for (let next = changes.next(); next.done !== true; next = changes.next()) {
    const { key, value } = machine.encode(next.value);
    if (value !== null) description.set(key.toString('latin1'), value.toString('hex'));
  }
  return description;
}

function replayContext<Change>(): StateMachineContext<Change> {
  const refuse = (): never => {
    throw new InvariantError('a state machine did more than replay its log');
  };
  return {
    deadlines: new Deadlines(),
    now: () => 0,
    write: refuse,
    confirm: refuse,
    guard: (step) => step,
    fail: refuse,
  };
}
