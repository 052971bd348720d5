/**
 * Structured logging to stderr: JSON lines, or plain text on a terminal. Writes are synchronous so
 * that the last line before a crash is kept. Each thread has its own logger; the per-record path
 * never logs.
 */
import { fstatSync } from 'node:fs';
import { type DestinationStream, pino } from 'pino';
import type { LogLevel } from '../base/log-levels.js';

/** Deliberately small, so that tests can pass a plain object. */
export type Logger = {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
  child(fields: object): Logger;
};

/** The logger of a thread: its level may change while it runs. */
export type ThreadLogger = Logger & { level: string };

/** Output buffered while the disk is full. Further lines are dropped. */
const BUFFERED_BYTES_MAX = 256 * 1024;
const STDERR = 2;

/** A full disk or a closed pipe must not crash the node. */
function openStderr(): DestinationStream {
  const destination = pino.destination({ dest: STDERR, sync: true, maxLength: BUFFERED_BYTES_MAX });
  destination.on('error', () => {});
  if (!isTerminal()) return destination;
  return { write: (line) => destination.write(`${formatForTerminal(line)}\n`) };
}

/** node:tty also loads node:net, so it is loaded only if stderr is a character device. */
function isTerminal(): boolean {
  try {
    if (!fstatSync(STDERR).isCharacterDevice()) return false;
  } catch {
    // stderr is closed.
    return false;
  }
  return process.getBuiltinModule('node:tty').isatty(STDERR);
}

/** `12:34:56.789 WARN  slow sync node=1 shard=0 ms=1200` */
export function formatForTerminal(line: string): string {
  const { level, time, msg, ...fields } = JSON.parse(line) as Record<string, unknown>;
  const clock = String(time).slice('2000-01-01T'.length, -1);
  const pairs = Object.entries(fields).map(([name, value]) => {
    return `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`;
  });
  return [clock, String(level).toUpperCase().padEnd(5), msg, ...pairs].join(' ');
}

/** A logger whose lines all carry `fields`; `level` is the setting log.level. */
export function createLogger(fields: Record<string, unknown>, level: LogLevel): ThreadLogger {
  return pino(
    {
      base: fields,
      level,
      timestamp: () => `,"time":"${new Date().toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
    },
    openStderr(),
  );
}

/** Swallows everything; for tests and tools. */
export const silentLogger: Logger = {
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
  child: () => silentLogger,
};
