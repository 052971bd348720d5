/** The error of a failed request. */
import { inspect, types } from 'node:util';
import type { ClientError } from './public-types.js';

export class RequestError extends Error implements ClientError {
  override readonly name = 'LograftClientError';
  readonly code: string;
  readonly status: number | null;
  /** The problem document of the response, or an empty object. */
  readonly problem: Readonly<Record<string, unknown>>;
  retryAfterMs = 0;
  /** The node that was asked, if any. */
  origin: string | null = null;

  constructor(code: string, message: string, status: number | null = null, problem = {}) {
    super(message);
    this.code = code;
    this.status = status;
    this.problem = problem;
  }
}

/** Handlers can throw anything. Errors of another `vm` context fail `instanceof`. */
export function asError(thrown: unknown): Error {
  if (types.isNativeError(thrown) || thrown instanceof Error) return thrown;
  return new Error(typeof thrown === 'string' ? thrown : inspect(thrown));
}
