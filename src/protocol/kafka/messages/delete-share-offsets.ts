/** DeleteShareGroupOffsets: removes an empty share group's state for some topics. */
import { array, defineApi, int16, int32, nullableString, string, uuid } from '../schema.js';

export const deleteShareGroupOffsetsApi = defineApi({
  key: 92,
  name: 'DeleteShareGroupOffsets',
  advertised: '0-0',
  flexibleFrom: 0,
  request: {
    groupId: string('0+'),
    topics: array('0+', { topicName: string('0+') }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+', { default: null }),
    responses: array('0+', {
      topicName: string('0+'),
      topicId: uuid('0+'),
      errorCode: int16('0+'),
      errorMessage: nullableString('0+', { default: null }),
    }),
  },
});
