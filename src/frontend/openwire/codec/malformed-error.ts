/** The codec's only error. */

export class MalformedError extends Error {
  override readonly name = 'MalformedError';
}
