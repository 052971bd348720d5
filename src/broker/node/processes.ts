/**
 * Identifies processes by pid and start time, so that a signal does not reach an unrelated process
 * that reuses a pid.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** Identity of a process. `startTime` is opaque: clock ticks since boot on Linux. */
export type ProcessId = { readonly pid: number; readonly startTime: string };

export type ProcessState = 'running' | 'paused' | 'gone';

/** Null if there is no such process, or it is a zombie. */
export function identify(pid: number): ProcessId | null {
  const info = readInfo(pid);
  return info === null || info.state === 'gone' ? null : { pid, startTime: info.startTime };
}

export function stateOf(id: ProcessId): ProcessState {
  const info = readInfo(id.pid);
  if (info === null || info.startTime !== id.startTime) return 'gone';
  return info.state;
}

/** Returns false if the process has exited. */
export function signal(id: ProcessId, name: NodeJS.Signals): boolean {
  if (stateOf(id) === 'gone') return false;
  try {
    process.kill(id.pid, name);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
    throw error;
  }
}

/** Resident memory, read from /proc so that it works for a paused process. 0 if unknown. */
export function residentBytes(pid: number): number {
  try {
    const match = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'));
    return match === null ? 0 : Number(match[1]) * 1024;
  } catch {
    return 0;
  }
}

type ProcessInfo = { readonly state: ProcessState; readonly startTime: string };

function readInfo(pid: number): ProcessInfo | null {
  return process.platform === 'linux' ? infoFromProc(pid) : infoFromPs(pid);
}

/**
 * proc(5): `pid (name) state ppid …`; field 20 is the thread count and field 22 the start time. The
 * name may contain `)` and spaces. The main thread of a killed process becomes a zombie at once,
 * while a thread blocked on I/O still holds its files and ports.
 */
function infoFromProc(pid: number): ProcessInfo | null {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // Other errors, such as EMFILE, do not mean that the process is gone.
    if (code === 'ENOENT' || code === 'ESRCH') return null;
    throw error;
  }
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const isEnding = Number(fields[17]) > 1;
  const state = stateFromLetter(fields[0] ?? 'X');
  return { state: state === 'gone' && isEnding ? 'running' : state, startTime: fields[19] ?? '' };
}

function infoFromPs(pid: number): ProcessInfo | null {
  // ps formats times by locale and time zone.
  const env = { ...process.env, LC_ALL: 'C', TZ: 'UTC' };
  const args = ['-o', 'state=,lstart=', '-p', String(pid)];
  const ps = spawnSync('ps', args, { encoding: 'latin1', env });
  const line = ps.status === 0 ? ps.stdout.trim() : '';
  if (line === '') return null;
  return { state: stateFromLetter(line.charAt(0)), startTime: line.replace(/^\S+\s+/, '') };
}

/** A zombie counts as gone. */
function stateFromLetter(letter: string): ProcessState {
  if (letter === 'Z' || letter === 'X' || letter === 'x') return 'gone';
  return letter === 'T' || letter === 't' ? 'paused' : 'running';
}
