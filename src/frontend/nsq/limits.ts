/** The limits of the NSQ front end. Those that clients see are nsqd's defaults. */

/** The release of nsqd whose behaviour is implemented. */
export const NSQ_VERSION = '1.3.0';
export const MESSAGE_BYTES_MAX = 1024 * 1024;
/** Of an MPUB. */
export const BODY_BYTES_MAX = 5 * MESSAGE_BYTES_MAX;
export const DELAY_MS_MAX = 60 * 60_000;
export const READY_COUNT_MAX = 2_500;
export const MESSAGE_TIMEOUT_MS_MAX = 15 * 60_000;
