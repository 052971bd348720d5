// Runs mqadmin commands inside this JVM, one at a time, and captures what they print.
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.rocketmq.tools.command.MQAdminStartup;

class Mqadmin {
  private static final ThreadLocal<ByteArrayOutputStream> CAPTURED = new ThreadLocal<>();
  private static final String BODY_FILE = "Message Body Path: ";

  static {
    System.setOut(capturing(System.out));
    System.setErr(capturing(System.err));
  }

  /** Returns the lines that are not blank, with single spaces, and without varying names. */
  static synchronized List<String> run(Scenario s, String command) throws Exception {
    // mqadmin 4.9 requires this file.
    Path logging = Path.of(System.getProperty("rocketmq.home.dir"), "conf/logback_tools.xml");
    Files.createDirectories(logging.getParent());
    Files.writeString(logging, "<configuration/>");
    var output = new ByteArrayOutputStream();
    CAPTURED.set(output);
    try {
      forgetCommands();
      String line = command.replace("TOPIC", s.topic).replace("GROUP", s.group)
          .replace("BROKER", s.broker.brokerName);
      MQAdminStartup.main0((line + " -n " + s.broker.nameServers.get(0)).split(" "), null);
    } finally {
      CAPTURED.remove();
    }
    var lines = output.toString(UTF_8).lines().filter(line -> !line.isBlank())
        .map(line -> line.strip().replaceAll("\\s+", " ")).toList();
    for (String line : lines) {
      // mqadmin saves bodies to a fixed folder.
      if (line.startsWith(BODY_FILE)) Files.deleteIfExists(Path.of(line.replace(BODY_FILE, "")));
    }
    if (lines.stream().anyMatch(line -> line.contains("SubCommandException"))) {
      throw new IllegalStateException(command + ": " + lines.stream()
          .filter(line -> !line.startsWith("at ")).toList());
    }
    return lines.stream().map(line -> line.replace(s.broker.brokerName, "BROKER")).toList();
  }

  private static PrintStream capturing(PrintStream original) {
    return new PrintStream(new OutputStream() {
      public void write(int value) {
        if (CAPTURED.get() == null) original.write(value);
        else CAPTURED.get().write(value);
      }
    }, true, UTF_8);
  }

  /** mqadmin expects one command per JVM, and some commands keep a client that they shut down. */
  private static void forgetCommands() throws Exception {
    for (var field : MQAdminStartup.class.getDeclaredFields()) {
      if (field.getType() != List.class) continue;
      field.setAccessible(true);
      ((List<?>) field.get(null)).clear();
    }
  }
}
