// Runs scenarios concurrently. Each argument is `BROKER URL,... SCENARIO,...`.
// Prints `BROKER TAB SCENARIO TAB observation` lines.
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

public class Main {
  public static void main(String[] args) throws InterruptedException {
    Map<String, Scenario.Body> all = new HashMap<>();
    List.of(Messages.ALL, Acknowledging.ALL, Routing.ALL, Connecting.ALL).forEach(all::putAll);
    var threads = new ArrayList<Thread>();
    for (String argument : args) {
      String[] words = argument.split(" ");
      for (String name : words[2].split(",")) {
        var scenario = new Scenario(words[0], words[1].split(","), name);
        // A TLS handshake has a deadline, which a cold and busy JVM can miss.
        if (name.equals("secured")) scenario.run(all.get(name));
        else threads.add(new Thread(() -> scenario.run(all.get(name))));
      }
    }
    threads.forEach(Thread::start);
    for (Thread thread : threads) thread.join();
    Runtime.getRuntime().halt(0);
  }
}
