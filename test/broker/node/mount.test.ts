/** Which file system lies under a directory, by what Linux says of its mounts. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { hasOnlineDiscard } from '#src/broker/node/mount.js';

const MOUNTS = `28 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw,discard,errors=remount-ro
30 28 0:21 / /proc rw,nosuid - proc proc rw
40 28 259:1 / /data rw,noatime - ext4 /dev/nvme0n1 rw
41 28 259:2 / /data/fast rw - xfs /dev/nvme1n1 rw,discard
42 40 259:3 / /data/old rw - ext4 /dev/sda rw
43 42 259:4 / /data/old rw - ext4 /dev/sdb rw,discard
`;

test('the nearest mount counts, and the last one on its point', () => {
  assert.is(hasOnlineDiscard(MOUNTS, '/var/lib/lograft/node-1'), true);
  assert.is(hasOnlineDiscard(MOUNTS, '/database'), true, 'not below /data');
  assert.is(hasOnlineDiscard(MOUNTS, '/data/node-1'), false);
  assert.is(hasOnlineDiscard(MOUNTS, '/data'), false);
  assert.is(hasOnlineDiscard(MOUNTS, '/data/fast/node-1'), false, 'XFS does it beside its work');
  assert.is(hasOnlineDiscard(MOUNTS, '/data/old/node-1'), true);
});

test('what cannot be read says nothing', () => {
  for (const text of ['', '\n', 'x', '1 2 3:4 / / rw - ext4']) {
    assert.is(hasOnlineDiscard(text, '/data'), false);
  }
});

test.run();
