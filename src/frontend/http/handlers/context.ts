/** The service as HTTP routes see it: one object per request, in `request.service`. Main thread. */
import type { MainService } from '../../../service/service.js';

export type HttpContext = MainService & {
  /** Prefix of the URLs in responses: the advertised address, unless a request names another. */
  readonly baseUri: string;
};
