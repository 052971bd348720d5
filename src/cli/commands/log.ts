/**
 * `lograft log verify|dump`: inspects a segment file, or all segments below a directory. It is
 * read-only, and safe on a running node.
 */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { LograftError } from '../../base/errors.js';
import { NodeDisk } from '../../log/disk/node-disk.js';
import {
  type BatchReport,
  type FileDamage,
  type FileReport,
  type VerifyOptions,
  verifyFile,
  verifyFolder,
} from '../../log/scrub/verify.js';
import { decompress } from '../../pool/codecs.js';
import { isSecretRecord } from '../../security/secret-records.js';
import { EXIT, type Output, table } from '../output.js';

/** Partition directories are two levels below the cluster's data directory. */
const DEPTH_MAX = 2;
const SEGMENT_NAME = /^\d{20}\.log$/;

/** The report for one file, or the totals for a directory. */
type Report = FileReport & {
  readonly damage: readonly (FileDamage & { readonly file?: string })[];
  /** For a directory, the report of each segment. */
  readonly files?: readonly FileReport[];
};

export async function verifyLog(output: Output, target: string): Promise<number> {
  const report = await inspect(target, {});
  output.result(report, reportText(report));
  return report.damage.length === 0 ? EXIT.done : EXIT.failed;
}

/** Prints batch by batch, so memory use does not depend on the segment size. */
export async function dumpLog(
  output: Output,
  target: string,
  options: { readonly records?: boolean },
): Promise<number> {
  let separator = '{"contents":[';
  const onBatch = (stored: BatchReport): void => {
    const batch = withoutSecrets(stored);
    if (output.isJson) {
      output.write(`${separator}${JSON.stringify(batch)}`);
      separator = ',\n';
    } else {
      output.write(`${batchText(batch)}\n`);
    }
  };
  const hasRecords = options.records ?? false;
  const report = await inspect(target, { onBatch, hasRecords, decompress });
  if (output.isJson) {
    const opening = separator === ',\n' ? '' : separator;
    output.write(`${opening}],${JSON.stringify(report).slice(1)}\n`);
  } else {
    output.result(report, `\n${reportText(report)}`);
  }
  return report.damage.length === 0 ? EXIT.done : EXIT.failed;
}

function withoutSecrets(batch: BatchReport): BatchReport {
  const records = batch.records?.map((record) =>
    isSecretRecord(Buffer.from(record.value ?? '', 'base64'))
      ? { ...record, value: btoa('[redacted]') }
      : record,
  );
  return records === undefined ? batch : { ...batch, records };
}

async function inspect(target: string, options: VerifyOptions): Promise<Report> {
  const path = resolve(target);
  if (!existsSync(path)) throw new LograftError('NOT_FOUND', `there is no file ${path}`);
  const disk = new NodeDisk();
  try {
    if (!statSync(path).isDirectory()) return verifyFile(disk, path, options);
    const folders = partitionFolders(path, DEPTH_MAX);
    if (folders.length === 0) {
      throw new LograftError('NOT_FOUND', `no segment files in ${path}`);
    }
    return combined(
      path,
      folders,
      folders.flatMap((f) => verifyFolder(disk, f, options)),
    );
  } finally {
    await disk.shutDown();
  }
}

function partitionFolders(directory: string, depth: number): string[] {
  const entries = readdirSync(directory, { withFileTypes: true });
  if (entries.some((entry) => SEGMENT_NAME.test(entry.name))) return [directory];
  if (depth === 0) return [];
  return entries
    .filter((entry) => entry.isDirectory())
    .flatMap((entry) => partitionFolders(join(directory, entry.name), depth - 1));
}

function combined(path: string, folders: readonly string[], files: readonly FileReport[]): Report {
  const sum = (of: (report: FileReport) => number) => files.reduce((n, r) => n + of(r), 0);
  // Offsets of different partitions do not make a range.
  const isOnePartition = folders.length === 1;
  return {
    file: path,
    batches: sum((report) => report.batches),
    baseOffset: isOnePartition ? (files[0]?.baseOffset ?? -1) : -1,
    nextOffset: isOnePartition ? (files.at(-1)?.nextOffset ?? -1) : -1,
    bytes: sum((report) => report.bytes),
    damage: files.flatMap(({ file, damage }) => damage.map((d) => ({ ...d, file }))),
    files,
  };
}

function reportText(report: Report): string {
  const files = report.files ?? [report];
  const rows = files.map((file) => [
    file.file,
    String(file.batches),
    String(file.baseOffset),
    String(file.nextOffset),
    String(file.bytes),
    file.damage.length === 0
      ? 'valid'
      : file.damage.map(({ kind, position }) => `${kind} at ${position}`).join(', '),
  ]);
  return table(['FILE', 'BATCHES', 'BASE', 'NEXT', 'BYTES', 'STATE'], rows);
}

function batchText(batch: BatchReport): string {
  const { records, ...fields } = batch;
  const line = Object.entries(fields)
    .map(([name, value]) => `${name} ${String(value)}`)
    .join('  ');
  const recordLines = (records ?? []).map((record) => {
    const text = (value: string | null) =>
      value === null ? 'null' : JSON.stringify(Buffer.from(value, 'base64').toString());
    return `  ${record.offset}  ${record.timestamp}  ${text(record.key)}  ${text(record.value)}`;
  });
  return [line, ...recordLines].join('\n');
}
