/** System calls on descriptors that Node does not expose. Any thread. They throw errno errors. */
import type { FilePosition } from '../base/units.js';
import { native } from './addon.js';

export function duplicateDescriptor(fd: number): number {
  return native.duplicateDescriptor(fd);
}

/** In a worker, `fs.close` warns about descriptors that `fs.open` did not return. */
export function closeDescriptor(fd: number): void {
  native.closeDescriptor(fd);
}

/** Reads the leading bytes of a range that are in the page cache, and returns their count. */
export function readResident(
  fd: number,
  filePosition: FilePosition,
  bytes: Uint8Array,
  start: number,
  length: number,
): number {
  return native.readResident(fd, filePosition, bytes, start, length);
}

/** Two connected Unix stream sockets. */
export function socketPair(): [number, number] {
  const ends = new Int32Array(2);
  native.socketPair(ends);
  return [ends[0] as number, ends[1] as number];
}
