/** Translates the outcome of a controller call into a value or a Kafka error code. */
import { LograftError } from '../../../base/errors.js';
import type { Service } from '../../../service/service.js';
import { kafkaCode } from './error-code.js';
import { AccessDenied } from '../../../service/access/access.js';

export function onControlResult<V>(
  { boundary }: Service,
  call: Promise<{ readonly value: V }>,
  done: (value: V) => void,
  failed: (errorCode: number, message: string | null) => void,
): void {
  boundary.watch(
    call.then(
      ({ value }) => done(value),
      (error: unknown) => {
        if (!(error instanceof LograftError)) throw error;
        if (error instanceof AccessDenied) return failed(kafkaCode(error.error), error.message);
        // An oversized request fails permanently. Any other error is a timeout: the operation may
        // still take effect, and the client retries.
        const isTooLarge = error.code === 'INVALID_REQUEST';
        failed(kafkaCode(isTooLarge ? 'INVALID_REQUEST' : 'REQUEST_TIMED_OUT'), error.message);
      },
    ),
  );
}
