/**
 * LograftAdmin: a private, unadvertised API for commands that Kafka lacks, such as leadership
 * transfer. The command and the response are JSON documents.
 */
import type { Decoded, Encodable } from '../schema.js';
import { defineApi, int16, text } from '../schema.js';

export const lograftAdminApi = defineApi({
  key: 10_001,
  name: 'LograftAdmin',
  advertised: '0-0',
  flexibleFrom: 0,
  isPrivate: true,
  request: {
    command: text('0+'),
  },
  response: {
    errorCode: int16('0+'),
    json: text('0+'),
  },
});

export type LograftAdminRequest = Decoded<typeof lograftAdminApi.request>;
export type LograftAdminResponse = Encodable<typeof lograftAdminApi.response>;
