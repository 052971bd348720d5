/** Bounds synchronous work that may backtrack, such as a user's regular expression. */
import { type Context, createContext, runInContext } from 'node:vm';

let context: Context | undefined;

/** Returns null if `work` ran out of time or stack, so it must not change shared state. */
export function withTimeLimit<T>(timeoutMs: number, work: () => T): T | null {
  context ??= createContext();
  context['work'] = work;
  try {
    return runInContext('work()', context, { timeout: timeoutMs });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return null;
    // V8 compiles a pattern on first use, and reports one that is too large as a SyntaxError.
    if (error instanceof RangeError || error instanceof SyntaxError) return null;
    throw error;
  } finally {
    context['work'] = null;
  }
}
