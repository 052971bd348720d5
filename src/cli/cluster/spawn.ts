/**
 * Spawns a node as `main.js broker …`, with its output appended to DIR/node-<id>/lograft.log. It
 * gets its own session, so that Ctrl-C reaches only the supervisor.
 */
import { type ChildProcess, spawn, type StdioOptions } from 'node:child_process';
import { closeSync, fstatSync, mkdirSync, openSync, readSync, statfsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { LograftError } from '../../base/errors.js';
import { FULL_DISK_HINT } from '../../base/full-disk.js';
import type { NodeId } from '../../base/units.js';
import { nodeDirectory, resolvedConfigFile } from '../../config/node-config.js';
import { SUPERVISOR_PID, SUPERVISOR_START } from '../../broker/node/supervision.js';
import { identify, type ProcessId } from '../../broker/node/processes.js';
import { PROGRAM } from '../program.js';
import { CLIENT_ENV_PREFIX } from '../security/security-options.js';

const LOG_LINES_SHOWN = 5;
/** Enough for an error with its stack trace. */
const LOG_TAIL_BYTES_MAX = 64 * 1024;

export type SpawnedNode = {
  readonly id: NodeId;
  readonly child: ChildProcess;
  readonly process: ProcessId;
  /** The node's fatal error message, or else its last log lines. */
  exitReason(): string;
};

/** Runs the node with DIR/config.json. Throws STORAGE_FAILED if spawning fails. */
export function spawnNode(dataDir: string, id: NodeId, supervisor: ProcessId | null): SpawnedNode {
  const directory = nodeDirectory(dataDir, id);
  mkdirSync(directory, { recursive: true });
  const logPath = join(directory, 'lograft.log');
  const log = openSync(logPath, 'a');
  const logStart = fstatSync(log).size;
  try {
    const args = brokerArguments(dataDir, id);
    const spawned = spawnCommand(args, ['ignore', log, log, 'ipc'], supervisor);
    spawned.child.channel?.unref();
    return { id, ...spawned, exitReason: () => exitReasonIn(logPath, logStart) };
  } finally {
    closeSync(log);
  }
}

/** Runs a command of this installation. Throws STORAGE_FAILED if spawning fails. */
export function spawnCommand(
  args: readonly string[],
  stdio: StdioOptions,
  supervisor: ProcessId | null,
): Pick<SpawnedNode, 'child' | 'process'> {
  const env = supervisedEnvironment(supervisor);
  const child = spawn(process.execPath, [PROGRAM, ...args], { detached: true, stdio, env });
  const found = child.pid === undefined ? null : identify(child.pid);
  // A late 'error' event without a listener would end this process.
  child.on('error', () => undefined);
  if (found !== null) return { child, process: found };
  const command = `lograft ${args.join(' ')}`;
  throw new LograftError('STORAGE_FAILED', `cannot start ${command}: ${process.execPath}`);
}

function brokerArguments(dataDir: string, id: NodeId): string[] {
  return ['broker', '--id', String(id), '--resolved', resolvedConfigFile(dataDir)];
}

function supervisedEnvironment(supervisor: ProcessId | null): NodeJS.ProcessEnv {
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !name.startsWith(CLIENT_ENV_PREFIX)),
  );
  delete env[SUPERVISOR_PID];
  delete env[SUPERVISOR_START];
  if (supervisor === null) return env;
  return {
    ...env,
    [SUPERVISOR_PID]: String(supervisor.pid),
    [SUPERVISOR_START]: supervisor.startTime,
  };
}

function exitReasonIn(logPath: string, from: number): string {
  const lastLines = readTail(logPath, from).trimEnd().split('\n').slice(-LOG_LINES_SHOWN);
  // On a full disk, the node cannot log its error.
  const last = isDiskFull(dirname(logPath))
    ? `cannot write ${logPath}: the disk is full\n  ${FULL_DISK_HINT}`
    : `(see ${logPath})`;
  return fatalErrorIn(logPath, from) ?? [...lastLines, last].join('\n');
}

function isDiskFull(directory: string): boolean {
  try {
    return statfsSync(directory).bavail === 0;
  } catch {
    // The caller is reporting the node's exit, which this error must not mask.
    return false;
  }
}

/** The error message with which a command ended its output, or null. */
export function fatalErrorIn(logPath: string, from: number): string | null {
  const lines = readTail(logPath, from).trimEnd().split('\n');
  const own = lines.findIndex((line) => line.startsWith('lograft: '));
  return own === -1 ? null : lines.slice(own).join('\n').replace('lograft: ', '');
}

/** The tail of the log after position `from`; empty if the log is unreadable. */
function readTail(path: string, from: number): string {
  try {
    const file = openSync(path, 'r');
    try {
      const { size } = fstatSync(file);
      const start = Math.max(from, size - LOG_TAIL_BYTES_MAX);
      const bytes = Buffer.alloc(Math.max(0, size - start));
      return bytes.toString('utf8', 0, readSync(file, bytes, 0, bytes.length, start));
    } finally {
      closeSync(file);
    }
  } catch {
    // The caller is reporting the node's exit, which this error must not mask.
    return '';
  }
}
