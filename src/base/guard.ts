/** Keeps the exceptions of a callback from reaching the code that calls it. */

export type Guard = <Args extends unknown[]>(
  step: (...args: Args) => void,
) => (...args: Args) => void;

export function guardWith(onError: (error: unknown) => void): Guard {
  return (step) =>
    (...args) => {
      try {
        step(...args);
      } catch (error) {
        onError(error);
      }
    };
}
