/** Paged and sliced records give the same JSON as whole ones, in every codec. */
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { checkLargeRecords, consumedText } from '#src/frontend/http/handlers/consumer/consumed.js';
import { recordToJson } from '#src/frontend/http/handlers/produce/record-json.js';
import { PAGE_BYTES_MAX, recordPages } from '#src/service/record-pages.js';
import { recordText } from '#src/frontend/http/handlers/read/record-text.js';
import { crc32c } from '#src/native/crc32c.js';
import { compress } from '#src/pool/compressors.js';
import { BATCH_HEADER_BYTES, encodeBatch, replaceBatchPayload } from '#src/records/batch.js';
import { iterateRecords } from '#src/records/records.js';

/** The pattern has 15 bytes, so slices end inside every kind of character. */
const mixed = (bytes: number) => Buffer.from('\ufeffé€😀"\n\0'.repeat(bytes / 15));

async function pagesOf(bytes: Buffer, from = 0, max = 100) {
  const pages = [];
  for await (const page of recordPages(bytes, from, max)) pages.push(page);
  return pages;
}

test('small, large and larger-than-page records', async () => {
  const headers = [
    { key: 'é"', value: Buffer.of(0xff) },
    { key: '', value: null },
  ];
  const records = [
    { key: null, value: mixed(200_000) },
    { key: mixed(30), value: null, headers },
    { key: mixed(0), value: Buffer.concat([mixed(200_000), Buffer.of(0xc3)]), headers },
    { key: Buffer.of(0xff), value: mixed(PAGE_BYTES_MAX + 100), headers },
    ...Array.from({ length: 150 }, () => ({ key: null, value: mixed(2_000) })),
  ];
  const plain = encodeBatch({ records }, crc32c);
  const expected = [...iterateRecords(plain, 0)].map((one) => JSON.stringify(recordToJson(one)));
  for (const codec of [0, 1, 2, 3, 4]) {
    const payload = plain.subarray(BATCH_HEADER_BYTES);
    const packed = codec === 0 ? payload : await compress(codec, payload);
    const pages = await pagesOf(replaceBatchPayload(plain, codec, packed, crc32c), 1);
    assert.equal(
      pages.map((page) => [page.records.length, page.nextOffset]),
      [
        [2, 3],
        [1, 4],
        [100, 104],
        [50, 154],
      ],
    );
    for (const record of pages.flatMap((page) => page.records)) {
      const found = await text(Readable.from(recordText(record)));
      assert.ok(found === expected[record.offset], `codec ${codec}, offset ${record.offset}`);
    }
  }
});

test('records before a corrupt batch are returned, then the error names it', async () => {
  const records = [{ key: null, value: mixed(30) }];
  const second = encodeBatch({ records, baseOffset: 1 }, crc32c);
  const bytes = Buffer.concat([
    encodeBatch({ records }, crc32c),
    replaceBatchPayload(second, 1, mixed(30), crc32c),
  ]);
  const pages = recordPages(bytes, 0, 10);
  assert.is((await pages.next()).value?.nextOffset, 1);
  assert.match(String(await pages.next().catch(String)), /batch at offset 1 cannot be read/);
});

test('v2 embeds a large record, and refuses one that is not JSON before sending it', async () => {
  const document = { text: mixed(100_000).toString() };
  const value = Buffer.from(JSON.stringify(document));
  const records = [
    { key: null, value, headers: [{ key: 'h', value: Buffer.of(0xff) }] },
    { key: null, value: value.subarray(0, -1) },
  ];
  const [page] = await pagesOf(encodeBatch({ records }, crc32c));
  const [valid, invalid] = await checkLargeRecords('json', page?.records ?? []);
  assert.ok(valid && invalid);
  const where = { topic: 't', partition: 0 };
  for (const format of ['json', 'binary'] as const) {
    assert.equal(JSON.parse(await text(Readable.from(consumedText(format, where, valid)))), {
      ...where,
      key: null,
      value: format === 'json' ? document : value.toString('base64'),
      offset: 0,
      headers: [{ key: 'h', value: '/w==' }],
    });
  }
  assert.throws(() => consumedText('json', where, invalid), /value of t-0 at offset 1/);
});

test.run();
