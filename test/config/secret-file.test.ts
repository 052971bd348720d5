/** Secret files as editors and shells write them. */
import { chmodSync, writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readSecretFile } from '#src/config/secret-file.js';
import { tempDir } from '../support/temp-dir.js';

const path = `${tempDir()}/secret`;

function read(content: string | Buffer): string {
  writeFileSync(path, content);
  return readSecretFile(path, 'passwordFile');
}

test('the encoding and line endings are not part of the secret, but spaces are', () => {
  const secret = ' pässword ';
  for (const text of ['', '\n', '\r\n', '\r', '\n  \n'].map((end) => secret + end)) {
    for (const marked of [text, `\ufeff${text}`]) {
      const utf16 = () => Buffer.from(marked, 'utf16le');
      for (const content of [marked, utf16(), utf16().swap16()]) assert.is(read(content), secret);
    }
  }
  assert.is(read('a\r\nb\r\n'), 'a\nb');
});

test('an unusable file is an error that names the key, the path and the cause', () => {
  assert.throws(() => read(' \n'), /passwordFile: .*secret is empty/);
  assert.throws(() => read(Buffer.from('pässword', 'latin1')), /not UTF-8 or UTF-16/);
  assert.throws(() => readSecretFile('/dev/zero', 'key'), /larger than 1 MiB/);
  assert.throws(() => readSecretFile(`${path}2`, 'key'), /cannot be read \(ENOENT\)/);
});

test('only a world-readable file gets a warning', () => {
  read('secret');
  const warned: number[] = [];
  for (const mode of [0o600, 0o640, 0o644]) {
    chmodSync(path, mode);
    readSecretFile(path, 'key', () => warned.push(mode));
  }
  assert.equal(warned, [0o644]);
});

test('a space at the end of a secret gets a warning', () => {
  read('secret \r\n');
  const warnings: string[] = [];
  readSecretFile(path, 'key', (warning) => warnings.push(warning));
  assert.match(warnings.join(), 'ends with a space');
});

test.run();
