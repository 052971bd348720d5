/** UpdateFeatures (KIP-584, KIP-778): sets the finalized feature levels of the cluster. */
import type { Decoded, Encodable } from '../schema.js';
import { array, bool, defineApi, int8, int16, int32, nullableString, string } from '../schema.js';

export const updateFeaturesApi = defineApi({
  key: 57,
  name: 'UpdateFeatures',
  advertised: '0-2',
  flexibleFrom: 0,
  request: {
    timeoutMs: int32('0+', { default: 60_000 }),
    featureUpdates: array('0+', {
      feature: string('0+'),
      maxVersionLevel: int16('0+'),
      allowDowngrade: bool('0-0'),
      upgradeType: int8('1+', { default: 1 }),
    }),
    validateOnly: bool('1+'),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+'),
    results: array('0-1', {
      feature: string('0+'),
      errorCode: int16('0+'),
      errorMessage: nullableString('0+'),
    }),
  },
});

export type UpdateFeaturesRequest = Decoded<typeof updateFeaturesApi.request>;
export type UpdateFeaturesResponse = Encodable<typeof updateFeaturesApi.response>;
