/**
 * Loads the native addon and verifies that its constants match TypeScript's. The main thread and
 * each worker have separate addon state. Other modules use the wrappers in this folder instead of
 * `native`.
 */
import { LograftError } from '../base/errors.js';
import { NATIVE_CONSTANTS } from './constants.js';
import { BUILD_COMMAND, loadAddon } from './load-addon.js';

/** Handle of a native object in this environment's table; never reused. */
export type NativeHandle = number;

/** The addon's exports. Fast-path calls take only numbers and typed arrays. */
export type NativeAddon = {
  readonly constants: Readonly<Record<string, number>>;

  /** Decodes after the first `windowBytes` of `output`. Returns the length, or -1 if invalid. */
  decodeLz4Block(block: Uint8Array, output: Uint8Array, windowBytes: number): number;

  crc32c(bytes: Uint8Array, start: number, length: number, seed: number): number;
  crcImplementations(): string[];
  crc32cWith(
    implementation: string,
    bytes: Uint8Array,
    start: number,
    length: number,
    seed: number,
  ): number;

  setBatchFields(fields: Float64Array): void;
  validateBatch(bytes: Uint8Array, start: number, length: number, rules: number): number;
  validateRun(
    bytes: Uint8Array,
    start: number,
    length: number,
    baseOffset: number,
    leaderEpoch: number,
  ): number;
  readBatchHeader(bytes: Uint8Array, start: number, length: number): number;
  stampAppendTime(bytes: Uint8Array, start: number, wallMs: number): void;

  setCutFields(fields: Int32Array): void;
  cutRecords(
    bytes: Uint8Array,
    start: number,
    length: number,
    isArray: boolean,
    partitions: number,
    partition: number,
    anyPartition: number,
    nowMs: number,
  ): number;
  takeBlocks(into: Uint8Array): void;
  sealBatch(blocks: readonly Uint8Array[], records: number, into: Uint8Array): number;

  setTellFields(fields: Float64Array): void;
  tellRecords(
    bytes: Uint8Array,
    start: number,
    length: number,
    from: number,
    recordsMax: number,
    isLines: boolean,
  ): number;
  takeText(into: Uint8Array, start: number, length: number): void;

  writeAt(
    fd: number,
    filePosition: number,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): boolean;
  writeListAt(fd: number, filePosition: number, views: readonly Uint8Array[]): number;
  readAt(
    fd: number,
    filePosition: number,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): number;
  allocate(fd: number, from: number, length: number, keepSize: boolean): void;
  syncFile(fd: number): void;
  lockFile(path: string): number;
  unlockFile(fd: number): void;
  closeDescriptor(fd: number): void;
  duplicateDescriptor(fd: number): number;
  readResident: NativeAddon['readAt'];
  socketPair(ends: Int32Array): void;
  syncDirectory(path: string): void;
  freeBytes(path: string): number;
  uniqueMountId(path: string): string;
  fileCounters(into: Float64Array): void;

  syncThreadOpen(
    results: Int32Array,
    onGroup: (count: number) => void,
    isApart: boolean,
  ): NativeHandle;
  syncThreadPush(handle: NativeHandle, fd: number): void;
  syncThreadWrite(
    handle: NativeHandle,
    fd: number,
    filePosition: number,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): void;
  syncThreadMake(handle: NativeHandle, path: string, reservedBytes: number): void;
  syncThreadRemove(handle: NativeHandle, path: string): void;
  syncThreadCheck(
    handle: NativeHandle,
    fd: number,
    from: number,
    to: number,
    baseOffset: number,
    untilOffset: number,
    segmentBase: number,
    indexPath: string,
    timeIndexPath: string,
    indexEntry: number,
    timeEntry: number,
  ): void;
  syncThreadTakeReport(handle: NativeHandle, into: Float64Array): void;
  syncThreadAwaitIdle(handle: NativeHandle): number;
  syncThreadCounters(handle: NativeHandle, into: Float64Array): void;
  syncThreadClose(handle: NativeHandle, onClosed: () => void): void;

  beaconOpen(frame: Uint8Array, overdueMs: number, intervalMs: number): object;
  beaconAdd(beacon: object, fd: number): number;
  beaconRemove(beacon: object, key: number): void;
  beaconTouch(beacon: object): number;
  beaconClose(beacon: object): void;

  socketsOpen(
    slab: Uint8Array,
    events: Int32Array,
    frameBytesMax: number,
    outboundBytesMax: number,
    onTurn: (count: number, bigFrameBytes: number) => void,
    arena: Uint8Array,
  ): NativeHandle;
  socketsListen(
    handle: NativeHandle,
    host: string,
    port: number,
    isHandoff: boolean,
    backlog: number,
  ): number;
  socketsListenerPort(handle: NativeHandle, listenerId: number): number;
  socketsUnlisten(handle: NativeHandle, listenerId: number): void;
  socketsConnect(handle: NativeHandle, host: string, port: number): number;
  socketsAdopt(handle: NativeHandle, fd: number, leftover: Uint8Array | undefined): number;
  socketsDetachLeftover(handle: NativeHandle, connId: number, eventIndex: number): Buffer;
  socketsDetach(handle: NativeHandle, connId: number): number;
  socketsWrite(
    handle: NativeHandle,
    connId: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void;
  socketsWriteRange(
    handle: NativeHandle,
    connId: number,
    fd: number,
    filePosition: number,
    length: number,
  ): void;
  socketsOutboundBytes(handle: NativeHandle, connId: number): number;
  socketsHeldBytes(handle: NativeHandle, connId: number): number;
  socketsSetFrameBytesMax(handle: NativeHandle, connId: number, bytes: number): void;
  socketsSetFrameDeadline(handle: NativeHandle, connId: number, ms: number): void;
  socketsSetSendBuffer(handle: NativeHandle, connId: number, bytes: number): void;
  socketsSetHalfOpen(handle: NativeHandle, connId: number): void;
  socketsSetRaw(handle: NativeHandle, connId: number): void;
  socketsSetReading(handle: NativeHandle, connId: number, isReading: boolean): void;
  socketsRemoteAddress(handle: NativeHandle, connId: number): string;
  socketsClose(handle: NativeHandle, connId: number): void;
  socketsSetRef(handle: NativeHandle, isRef: boolean): void;
  socketsTakeBigFrame(handle: NativeHandle, into: Uint8Array): void;
  socketsCounters(handle: NativeHandle, into: Float64Array): void;
  socketsDestroy(handle: NativeHandle): void;
  errnoName(errno: number): string;
};

export const native: NativeAddon = load();

function load(): NativeAddon {
  const loaded = loadAddon() as NativeAddon;
  for (const [name, value] of Object.entries(NATIVE_CONSTANTS)) {
    if (loaded.constants[name] === value) continue;
    throw new LograftError(
      'NATIVE_MISSING',
      `the native addon is out of date: ${name} is ${loaded.constants[name]}, not ${value}`,
      BUILD_COMMAND,
    );
  }
  return loaded;
}
