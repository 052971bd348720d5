/** A marker, a page of the aborted index, and a producer snapshot with a row in every table. */
import { readWhole } from '#src/base/small-file.js';
import { crc32c } from '#src/native/crc32c.js';
import { serializeProducers } from '#src/partition/producers/producer-snapshot.js';
import { encodeMarker } from '#src/records/transaction-marker.js';
import { Fixture } from '../partition/transactions/fixture.js';

export function transactionSamples(): Buffer[] {
  const fixture = new Fixture({ pageEntries: 2 });
  for (let baseSequence = 0; baseSequence < 4; baseSequence++) {
    fixture.produce({ producerId: 9, producerEpoch: 2, baseSequence });
    fixture.end({ producerId: 9, producerEpoch: 2, coordinatorEpoch: 3, isCommit: false });
  }
  fixture.commit(6);
  const { producers } = fixture.partition;
  const marker = { producerId: 9, producerEpoch: 2, coordinatorEpoch: 3, timestamp: 4 };
  return [
    encodeMarker({ ...marker, isCommit: true }, crc32c),
    ...fixture.pagePaths.map((path) => readWhole(fixture.disk, path)),
    serializeProducers(producers, crc32c, producers.transactions.snapshot()),
  ];
}
