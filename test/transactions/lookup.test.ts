/** Finding a transaction coordinator during an upgrade. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EMPTY_IMAGE } from '#src/control/image/image.js';
import { transactionCoordinatorOf } from '#src/service/transaction-lookup.js';

test('the error is fatal only if the feature level is known to be too low', () => {
  const find = (featureLevel: number, isCurrent: boolean) =>
    transactionCoordinatorOf({ ...EMPTY_IMAGE, featureLevel }, isCurrent, 'id');
  assert.is(find(2, true), 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED');
  assert.is(find(2, false), 'NOT_COORDINATOR');
  assert.is(find(3, true), 'NOT_COORDINATOR');
});

test.run();
