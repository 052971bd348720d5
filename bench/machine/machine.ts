/** Describes the machine and pre-faults its memory. */
import { spawnSync } from 'node:child_process';
import { availableParallelism, cpus, freemem, release, totalmem } from 'node:os';

const GIB = 2 ** 30;
const MS_PER_SECOND = 1e3;
/** A host that takes free pages back makes pre-faulting both slow and useless. */
const TOUCH_MS_MAX = 5_000;

export function describeMachine(): Record<string, string | number> {
  return {
    CPU: cpus()[0]?.model.trim() ?? 'unknown',
    cores: availableParallelism(),
    'memory GiB': Math.round(totalmem() / GIB),
    // Without what a distribution adds.
    Linux: /^[\d.]*\d/.exec(release())?.[0] ?? release(),
    Node: process.versions.node,
  };
}

/** The run's settings as printed in docs/benchmarks.md. */
export function settingsOf(size: {
  readonly rounds: number;
  readonly warmupMs: number;
  readonly measureMs: number;
}): Record<string, string | number> {
  const { rounds, warmupMs, measureMs } = size;
  return {
    rounds,
    'lead-in': `${warmupMs / MS_PER_SECOND} s`,
    window: `${measureMs / MS_PER_SECOND} s`,
  };
}

/** Pre-faults up to half of the free memory in a short-lived process. */
export function touchMemory(bytes: number): void {
  const gibibytes = Math.floor(Math.min(bytes, freemem() / 2) / GIB);
  if (gibibytes === 0) return;
  const script = `Array.from({ length: ${gibibytes} }, () => Buffer.alloc(${GIB}, 1))`;
  spawnSync(process.execPath, ['-e', script], { stdio: 'ignore', timeout: TOUCH_MS_MAX });
}
