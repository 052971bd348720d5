/** RocketMQ's codec refuses damaged input with its own errors, and round-trips valid commands. */
import fc from 'fast-check';
import * as assert from 'uvu/assert';
import { LograftError } from '#src/base/errors.js';
import { RemotingError } from '#src/frontend/rocketmq/codec/codes.js';
import { decodeCommand, encodeHead } from '#src/frontend/rocketmq/codec/command.js';
import { decodeBatch } from '#src/frontend/rocketmq/codec/message.js';
import { encodeBatch } from '../../frontend/rocketmq/wire.js';
import { target } from '../fuzz-target.js';
import { guarded } from '../guard.js';
import { damaged, edits, garbage } from '../mutate.js';

const text = fc.string({ unit: 'grapheme', maxLength: 20 });
const command = fc.record({
  isBinary: fc.boolean(),
  opaque: fc.integer(),
  flag: fc.nat(3),
  code: fc.nat(1_000),
  remark: text,
  fields: fc.dictionary(fc.stringMatching(/^[a-zA-Z]{1,8}$/), text),
});
const isOwn = (error: unknown) => error instanceof LograftError || error instanceof RemotingError;

export const ROCKETMQ_TARGETS = [
  target('rocketmq-commands', () =>
    fc.property(command, garbage, edits, (given, body, damage) => {
      const frame = Buffer.concat([encodeHead(given, given, body.length), body]).subarray(4);
      const decoded = decodeCommand(frame);
      assert.equal([decoded.code, decoded.opaque], [given.code, given.opaque]);
      assert.equal([...decoded.fields], Object.entries(given.fields));
      assert.ok(decoded.body.equals(body));
      for (const bytes of [damaged(frame, damage), body]) {
        guarded(bytes.length, isOwn, () => decodeCommand(bytes));
      }
    }),
  ),
  target('rocketmq-batches', () =>
    fc.property(fc.array(garbage, { minLength: 1, maxLength: 4 }), edits, (bodies, damage) => {
      const batch = encodeBatch(bodies.map((body) => ({ body, properties: { TAGS: 'a' } })));
      const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
      assert.equal(
        decodeBatch(batch).map(({ body }) => hex(body)),
        bodies.map(hex),
      );
      const bytes = damaged(batch, damage);
      guarded(bytes.length, isOwn, () => decodeBatch(bytes));
    }),
  ),
];
