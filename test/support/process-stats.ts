/** What the kernel says of another process (Linux). */
import { readFileSync, readdirSync } from 'node:fs';

/** Bytes of memory that are the process's own or shared, and not swapped out. */
export function residentBytes(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1]) * 1024;
}

/** Open descriptors: files, sockets and what else has one. */
export function openFiles(pid: number): number {
  return readdirSync(`/proc/${pid}/fd`).length;
}
