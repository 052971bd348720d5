/** AlterReplicaLogDirs (KIP-113): moves replicas between the log directories of a broker. */
import type { Decoded, Encodable } from '../schema.js';
import { array, defineApi, int16, int32, int32s, string } from '../schema.js';

export const alterReplicaDirsApi = defineApi({
  key: 34,
  name: 'AlterReplicaLogDirs',
  advertised: '1-2',
  flexibleFrom: 2,
  request: {
    dirs: array('0+', {
      path: string('0+'),
      topics: array('0+', {
        name: string('0+'),
        partitions: int32s('0+'),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    results: array('0+', {
      topicName: string('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
      }),
    }),
  },
});

export type AlterReplicaDirsRequest = Decoded<typeof alterReplicaDirsApi.request>;
export type AlterReplicaDirsResponse = Encodable<typeof alterReplicaDirsApi.response>;
