/** The only error that the OpenWire codec throws for bad input. */

export class MalformedError extends Error {
  override readonly name = 'MalformedError';
}
