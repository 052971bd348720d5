// What the Java clients of the flow workloads share. They check nothing, and print their history:
//   sent TIME FLOW NUMBER DUE_TIME
//   confirmed TIME FLOW NUMBER
//   aborted TIME FLOW NUMBER
//   received TIME FLOW NUMBER PART POSITION     the position is -1 if it is unknown
//   error TIME CLIENT TEXT
// Each input line is a mode: `PAUSE_MS ARE_CONSUMERS_AWAY FLOW...`, with the flows that may send.
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

final class Flows {
  interface Step {
    void run() throws Exception;
  }

  interface Send {
    void run(int number) throws Exception;
  }

  private static final int RETRY_MS = 200;
  private static volatile List<String> sending = List.of();
  private static volatile int pauseMs;
  static volatile boolean areConsumersAway;

  /** Starts the clients, and follows the modes. Exits at the end of the input. */
  static void main(Step start) {
    try {
      start.run();
      for (var input = new Scanner(System.in); input.hasNextLine(); ) {
        var fields = List.of(input.nextLine().split(" "));
        pauseMs = Integer.parseInt(fields.get(0));
        areConsumersAway = Boolean.parseBoolean(fields.get(1));
        sending = fields.subList(2, fields.size());
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
    Runtime.getRuntime().halt(0);
  }

  static synchronized void print(String event, Object... fields) {
    var line = new StringBuilder(event + " " + System.currentTimeMillis());
    for (Object field : fields) line.append(' ').append(field);
    System.out.println(line.toString().replace('\n', ' '));
  }

  /** Runs the step in a thread of its own, again and again. */
  static void repeat(String client, Step step) {
    new Thread(() -> {
      while (true) {
        try {
          step.run();
        } catch (Exception error) {
          print("error", client, error);
          pause(RETRY_MS);
        }
      }
    }).start();
  }

  /** Uses each number once, whatever the outcome. */
  static void keepSending(String flow, Send send) {
    var numbers = new AtomicInteger();
    repeat(flow, () -> {
      boolean isSending = sending.contains(flow);
      long startMs = System.currentTimeMillis();
      if (isSending) send.run(numbers.getAndIncrement());
      // A slow cluster gets less load.
      int backoffMs = (int) Math.min(2 * (System.currentTimeMillis() - startMs), 4 * pauseMs);
      pause(isSending ? random(2 * pauseMs + 1) + backoffMs : RETRY_MS);
    });
  }

  static void awaitConsumers(boolean areAway) {
    while (areConsumersAway != areAway) pause(50);
  }

  static int random(int bound) {
    return ThreadLocalRandom.current().nextInt(bound);
  }

  static void pause(int ms) {
    LockSupport.parkNanos(ms * 1_000_000L);
  }
}
