/**
 * LograftStatus: a private, unadvertised API that returns a node's status and its view of the
 * cluster as JSON. It uses the Kafka port so that the CLI needs only one listener.
 */
import type { Decoded, Encodable } from '../schema.js';
import { defineApi, int16, text } from '../schema.js';

export const lograftStatusApi = defineApi({
  key: 10_000,
  name: 'LograftStatus',
  advertised: '0-0',
  flexibleFrom: 0,
  isPrivate: true,
  request: {},
  response: {
    errorCode: int16('0+'),
    json: text('0+'),
  },
});

export type LograftStatusRequest = Decoded<typeof lograftStatusApi.request>;
export type LograftStatusResponse = Encodable<typeof lograftStatusApi.response>;
