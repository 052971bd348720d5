/** Samples of the record and the controller operation for partition numbers. */
import type { MetadataRecord } from '#src/control/image/records.js';
import type { ControlOp } from '#src/control/operations.js';

export const record: MetadataRecord = {
  kind: 'partition-numbers',
  topicId: 's1',
  runs: [
    [8, 2],
    [3, 4],
  ],
};

export const operation: ControlOp = { kind: 'numberPartitions', topicId: 's1' };
