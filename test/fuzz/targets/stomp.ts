/** STOMP's parser refuses damaged input with its own error, and no header can forge a line. */
import fc from 'fast-check';
import * as assert from 'uvu/assert';
import {
  encodeFrame,
  ProtocolError,
  VERSIONS,
  type Version,
} from '#src/frontend/stomp/codec/frame.js';
import { type ClientFrame, FrameParser } from '#src/frontend/stomp/codec/frame-parser.js';
import { target } from '../fuzz-target.js';
import { guarded } from '../guard.js';
import { damaged, edits, garbage } from '../mutate.js';

const text = fc.string({ unit: fc.constantFrom(...'acnr \\:\r\n\0é🌍'), maxLength: 8 });
const pairs = fc.array(fc.tuple(text, text), { maxLength: 5 });
const version = fc.constantFrom(...VERSIONS);
const pieceBytes = fc.integer({ min: 1, max: 64 });
const isOwn = (error: unknown) => error instanceof ProtocolError;

function parse(bytes: Uint8Array, as: Version | null, step: number): ClientFrame[] {
  const parser = new FrameParser(1 << 20);
  parser.version = as;
  const frames: ClientFrame[] = [];
  for (let at = 0; at < bytes.length; at += step) {
    parser.push(bytes.subarray(at, at + step));
    for (let frame = parser.next(); frame !== null; frame = parser.next()) frames.push(frame);
  }
  return frames;
}

export const STOMP_TARGETS = [
  target('stomp-frames', () =>
    fc.property(version, pairs, garbage, pieceBytes, edits, (as, given, body, step, damage) => {
      const headers = new Map(given.map(([name, value], n) => [`${n}${name}`, value]));
      headers.set('content-length', String(body.length));
      const encoded = encodeFrame({ command: 'SEND', headers, body }, as);
      const twice = Buffer.concat([encoded, Buffer.from('\r\n'), encoded]);
      const frames = parse(twice, as, step);
      assert.is(frames.length, 2);
      const expected = [...headers].flat().map((it) => it.replaceAll('\0', '\ufffd'));
      for (const frame of frames) {
        assert.ok(Buffer.from(frame.body).equals(body));
        assert.is(frame.headers.size, headers.size);
        if (as !== '1.0') assert.equal([...frame.headers].flat(), expected);
      }
      for (const bytes of [damaged(twice, damage), body]) {
        guarded(bytes.length, isOwn, () => parse(bytes, step % 2 === 0 ? as : null, step));
      }
    }),
  ),
];
