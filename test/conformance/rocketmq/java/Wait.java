// Polls for a condition, with a time limit. An exception counts as "not yet".
import java.util.concurrent.Callable;

class Wait {
  static final int LIMIT_MS = 90_000;

  static void until(String what, Callable<Boolean> condition) throws Exception {
    value(what, () -> condition.call() ? what : null);
  }

  /** Returns the first result that is not null. */
  static <T> T value(String what, Callable<T> attempt) throws Exception {
    long endMs = System.currentTimeMillis() + LIMIT_MS;
    Exception last = null;
    for (int pauseMs = 50; System.currentTimeMillis() < endMs; pauseMs += 10) {
      try {
        T result = attempt.call();
        if (result != null) return result;
      } catch (Exception error) {
        last = error;
      }
      Thread.sleep(pauseMs);
    }
    throw new IllegalStateException("timed out waiting for " + what, last);
  }
}
