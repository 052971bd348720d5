/** Fuzzes the parsers of NSQ's TCP protocol. */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { splitMessages } from '#src/frontend/nsq/codec.js';
import { CommandParser } from '#src/frontend/nsq/command-parser.js';
import { SnappyStream } from '#src/frontend/nsq/compression.js';
import { identify } from '#src/frontend/nsq/identify.js';
import { NsqError } from '#src/frontend/nsq/nsq-error.js';
import { sized } from './raw-client.js';

const RUNS = { seed: 1, numRuns: 500 };
const SESSION = Buffer.concat([
  Buffer.from('  V2IDENTIFY\n'),
  sized('{"msg_timeout":1000}'),
  Buffer.from('NOP\r\nMPUB t\n'),
  sized(Buffer.concat([Buffer.of(0, 0, 0, 2), sized('a\n'), sized('b')])),
]);
const edits = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 });

function damaged(bytes: Buffer, changes: [number, number][]): Buffer {
  const copy = Buffer.from(bytes);
  for (const [at, byte] of changes) copy[at % copy.length] = byte;
  return copy;
}

function parse(bytes: Buffer, chunkBytes: number): string[] {
  const parser = new CommandParser(true, () => undefined);
  const seen: (string | Buffer)[] = [];
  try {
    for (let at = 0; at < bytes.length; at += chunkBytes) {
      parser.input.push(bytes.subarray(at, at + chunkBytes));
      for (let command = parser.next(); command !== null; command = parser.next()) {
        seen.push(command.name, ...command.params);
        if (command.name === 'MPUB') seen.push(...splitMessages(command.body));
        if (command.name === 'IDENTIFY') identify(command.body, { tls: false, sasl: [] });
      }
    }
  } catch (error) {
    if (!(error instanceof NsqError)) throw error;
    seen.push(error.code);
  }
  return seen.map(String);
}

test('damaged input has the same result however it is split', () => {
  assert.equal(parse(SESSION, 1), ['IDENTIFY', 'NOP', 'MPUB', 't', 'a\n', 'b']);
  const property = fc.property(edits, fc.integer({ min: 1, max: 20 }), (changes, chunkBytes) => {
    const bytes = damaged(SESSION, changes);
    assert.equal(parse(bytes, chunkBytes), parse(bytes, bytes.length));
  });
  fc.assert(property, RUNS);
});

test('a damaged snappy stream never yields other bytes', () => {
  const property = fc.property(edits, (changes) => {
    const stream = new SnappyStream();
    stream.push(damaged(stream.encode(SESSION), changes));
    try {
      return stream.read()?.equals(SESSION) ?? changes.length > 0;
    } catch (error) {
      return error instanceof NsqError && changes.length > 0;
    }
  });
  fc.assert(property, RUNS);
});

test.run();
