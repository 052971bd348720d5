/**
 * Splits a byte stream into lines, without decoding. A last line without a newline counts. The
 * newline does not belong to a line. Memory is bounded by the longest line allowed.
 */
import { unescape, usage } from './options.js';

const NEWLINE = 0x0a;

/**
 * Yields the lines that each chunk completes. A line longer than `lineBytesMax` is yielded as null
 * as soon as it passes the limit, and the rest of it is skipped.
 */
export async function* readLines(
  input: AsyncIterable<Buffer>,
  lineBytesMax: number,
): AsyncGenerator<(Buffer | null)[]> {
  /** The unfinished line; null while it is being skipped. */
  let pieces: Buffer[] | null = [];
  let lineBytes = 0;
  for await (const chunk of input) {
    const lines: (Buffer | null)[] = [];
    for (let start = 0; start < chunk.length; ) {
      const newline = chunk.indexOf(NEWLINE, start);
      const piece = chunk.subarray(start, newline === -1 ? chunk.length : newline);
      lineBytes += piece.length;
      if (pieces !== null && lineBytes > lineBytesMax) {
        lines.push(null);
        pieces = null;
      }
      pieces?.push(piece);
      if (newline === -1) break;
      if (pieces !== null) lines.push(pieces.length === 1 ? piece : Buffer.concat(pieces));
      pieces = [];
      lineBytes = 0;
      start = newline + 1;
    }
    if (lines.length > 0) yield lines;
  }
  if (pieces !== null && lineBytes > 0) yield [Buffer.concat(pieces)];
}

/** A line without the delimiter is a value without a key. */
export function keySplitter(
  delimiterText: string | undefined,
): (line: Buffer) => { key?: Buffer; value: Buffer } {
  if (delimiterText === undefined) return (value) => ({ value });
  const delimiter = Buffer.from(unescape(delimiterText));
  if (delimiter.length === 0) throw usage('-K: the delimiter is empty');
  return (line) => {
    const at = line.indexOf(delimiter);
    if (at === -1) return { value: line };
    return { key: line.subarray(0, at), value: line.subarray(at + delimiter.length) };
  };
}
