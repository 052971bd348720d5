/**
 * Assertions that stay enabled in production. A violated invariant is a bug and stops the program
 * with the values in the message. External input is validated and never asserted.
 */

/** Thrown when an invariant is violated. Never catch it to continue with the same state. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/** Throws {@link InvariantError} unless `condition` holds; `values` are appended to the message. */
export function assert(
  condition: boolean,
  message: string,
  values?: Readonly<Record<string, unknown>>,
): asserts condition {
  // Small enough for V8 to always inline, which also removes the allocation of `values`.
  if (!condition) fail(message, values);
}

function fail(message: string, values?: Readonly<Record<string, unknown>>): never {
  throw new InvariantError(values === undefined ? message : `${message} ${describe(values)}`);
}

/** Marks a branch that the type system knows cannot be reached. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable value ${describe({ value })}`);
}

function describe(values: Readonly<Record<string, unknown>>): string {
  return JSON.stringify(values, (_key, value: unknown) =>
    typeof value === 'bigint' ? `${value}n` : value,
  );
}
