// Synchronous persistent producers and auto-acknowledging consumers on one queue, each with its own
// connection. Arguments: queue, clients of each kind, body bytes, then the URLs, used in turn.
// bench/workloads/java-load.ts describes the commands.
import jakarta.jms.JMSException;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.LongAdder;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.command.ActiveMQQueue;

public class JmsLoad {
  private static final int WAIT_MS = 60_000;
  private static final int POLL_MS = 20;

  private static final LongAdder acknowledged = new LongAdder();
  private static final LongAdder consumed = new LongAdder();
  private static final LongAdder failed = new LongAdder();
  private static final List<Producer> producers = new ArrayList<>();
  private static final List<Thread> threads = new ArrayList<>();
  private static volatile boolean isSending;

  private record Producer(Session session, MessageProducer producer, byte[] body) {
    void send() {
      try {
        var message = session.createBytesMessage();
        message.writeBytes(body);
        producer.send(message);
        acknowledged.increment();
      } catch (JMSException error) {
        if (failed.sum() == 0) error.printStackTrace();
        failed.increment();
      }
    }
  }

  public static void main(String[] args) {
    try {
      connect(new ActiveMQQueue(args[0]), Integer.parseInt(args[1]), Integer.parseInt(args[2]),
          List.of(args).subList(3, args.length));
      producers.get(0).send();
      drain();
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String command = input.readLine(); command != null; command = input.readLine()) {
        if (command.equals("start")) start();
        if (command.equals("stop")) stop();
        System.out.println(command + " " + acknowledged + " " + consumed + " " + failed);
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
    Runtime.getRuntime().halt(1);
  }

  private static void connect(ActiveMQQueue queue, int clients, int bytes, List<String> urls)
      throws JMSException {
    for (int i = 0; i < clients; i++) {
      String url = urls.get(i % urls.size());
      open(url).createConsumer(queue).setMessageListener(message -> consumed.increment());
      byte[] body = new byte[bytes];
      ThreadLocalRandom.current().nextBytes(body);
      Session session = open(url);
      producers.add(new Producer(session, session.createProducer(queue), body));
    }
  }

  private static Session open(String url) throws JMSException {
    var connection = new ActiveMQConnectionFactory(url).createConnection();
    connection.start();
    return connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
  }

  private static void start() {
    isSending = true;
    for (Producer producer : producers) {
      threads.add(new Thread(() -> {
        while (isSending) producer.send();
      }));
    }
    threads.forEach(Thread::start);
  }

  private static void stop() throws InterruptedException {
    isSending = false;
    for (Thread thread : threads) thread.join();
    threads.clear();
    drain();
  }

  private static void drain() throws InterruptedException {
    for (int ms = 0; ms < WAIT_MS && consumed.sum() < acknowledged.sum(); ms += POLL_MS) {
      Thread.sleep(POLL_MS);
    }
  }
}
