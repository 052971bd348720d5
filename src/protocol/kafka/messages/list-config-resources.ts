/** ListConfigResources (KIP-1142): lists the resources that have configs. */
import type { Decoded, Encodable } from '../schema.js';
import { array, defineApi, int16, int32, int8, int8s, string } from '../schema.js';

/** Client metrics subscriptions, the only resource type that version 0 lists. */
export const RESOURCE_CLIENT_METRICS = 16;

export const listConfigResourcesApi = defineApi({
  key: 74,
  name: 'ListConfigResources',
  advertised: '0-1',
  flexibleFrom: 0,
  request: {
    resourceTypes: int8s('1+'),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    configResources: array('0+', {
      resourceName: string('0+'),
      resourceType: int8('1+', { default: RESOURCE_CLIENT_METRICS }),
    }),
  },
});

export type ListConfigResourcesRequest = Decoded<typeof listConfigResourcesApi.request>;
export type ListConfigResourcesResponse = Encodable<typeof listConfigResourcesApi.response>;
