/** The quota of a fake service, which never throttles. */
import { EMPTY_IMAGE } from '#src/control/image/image.js';
import { type QuotaBackend, SessionQuota } from '#src/service/quota/session-quota.js';

export const NO_QUOTA = new SessionQuota({ image: () => EMPTY_IMAGE } as QuotaBackend, null, false);
