/** What a disk in front of another one passes on as it is. Thread: its owner's. */
import type { Disk, DiskFile, FileToMake, OpenMode } from './disk.js';

export abstract class DiskInFront<Behind extends Disk> {
  protected readonly behind: Behind;

  constructor(behind: Behind) {
    this.behind = behind;
  }

  openFile(path: string, mode: OpenMode): DiskFile {
    return this.behind.openFile(path, mode);
  }

  reserve(file: DiskFile, from: number, length: number): void {
    this.behind.reserve(file, from, length);
  }

  makeFilesLater(files: readonly FileToMake[], done: (areThere: boolean) => void): void {
    this.behind.makeFilesLater(files, done);
  }

  isChangingNames(directory: string): boolean {
    return this.behind.isChangingNames(directory);
  }

  syncDirectory(path: string): void {
    this.behind.syncDirectory(path);
  }

  makeDirectory(path: string): void {
    this.behind.makeDirectory(path);
  }

  list(path: string): string[] {
    return this.behind.list(path);
  }

  exists(path: string): boolean {
    return this.behind.exists(path);
  }

  freeBytes(path: string): number {
    return this.behind.freeBytes(path);
  }
}
