// Runs scenarios concurrently. Each argument is `BROKER NAME_SERVER;... SCENARIO,...`.
// Prints `BROKER TAB SCENARIO TAB observation` lines. One source serves clients 4.9 and 5.
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

public class Main {
  private static final PrintStream OUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);
  private static final Map<String, Scenario.Body> SCENARIOS = new HashMap<>();

  public static void main(String[] args) {
    try {
      List.of(Sending.ALL, Scheduling.ALL, Consuming.ALL, Pulling.ALL, Retrying.ALL, Querying.ALL,
          Administering.ALL, LograftOnly.ALL).forEach(SCENARIOS::putAll);
      var threads = new ArrayList<Thread>();
      for (String argument : args) {
        String[] words = argument.split(" ");
        var broker = new Broker(words[0], List.of(words[1].split(";")));
        for (String name : words[2].split(",")) {
          threads.add(new Thread(() -> run(broker, name)));
        }
      }
      threads.forEach(Thread::start);
      for (Thread thread : threads) thread.join();
      Runtime.getRuntime().halt(0);
    } catch (Exception error) {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  private static void run(Broker broker, String name) {
    var scenario = new Scenario(broker, name, line -> OUT.println(
        broker.name + "\t" + name + "\t" + line.replace('\n', ' ')));
    try {
      SCENARIOS.get(name).run(scenario);
    } catch (Throwable error) {
      scenario.note("failed", error + ", caused by " + error.getCause());
      error.printStackTrace();
    } finally {
      scenario.close();
    }
  }
}
