// Sends and consumes through `failover:` while the test kills nodes. Argument: the URLs.
//   progress   waits until every worker has advanced
//   finish     stops, drains the queues, and prints the counts and violations as JSON
//
//   queue    synchronous sends, and a consumer that acknowledges them itself
//   topic    the same with a durable subscriber
//   batch    transactions that each send one message to `left` and one to `right`
//   move     transactions that each take a message from `input` and send it to `output`
import static jakarta.jms.Session.*;

import jakarta.jms.*;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.command.ActiveMQTopic;

public class Kills {
  private static final int WAIT_MS = 120_000;
  private static final int PAUSE_MS = 20;
  private static final Map<String, AtomicInteger> counts = new TreeMap<>();
  private static final Map<String, Set<String>> texts = new ConcurrentHashMap<>();
  private static final Collection<String> violations = new ConcurrentLinkedQueue<>();
  private static final List<Thread> senders = new ArrayList<>();
  private static final AtomicInteger serial = new AtomicInteger();
  private static volatile boolean isSending = true;
  private static String[] urls;
  private static int connections;

  public static void main(String[] args) {
    try {
      urls = args;
      startWorkers();
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String command = input.readLine(); command != null; command = input.readLine()) {
        System.out.println(command + " " + (command.equals("finish") ? finish() : progress()));
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
    Runtime.getRuntime().halt(1);
  }

  /** Each connection starts on the next node, and learns of the others from the broker. */
  private static Session open(int mode, String clientId) throws JMSException {
    String url = "failover:(" + urls[connections++ % urls.length] + ")?maxReconnectDelay=500";
    var factory = new ActiveMQConnectionFactory(url);
    factory.setClientID(clientId);
    factory.getRedeliveryPolicy().setMaximumRedeliveries(-1);
    Connection connection = factory.createConnection();
    connection.setExceptionListener(error -> violations.add("reported: " + error));
    connection.start();
    return connection.createSession(mode == SESSION_TRANSACTED, mode);
  }

  private static Set<String> set(String name) {
    return texts.computeIfAbsent(name, unused -> ConcurrentHashMap.newKeySet());
  }

  private static void startWorkers() throws JMSException {
    var topic = new ActiveMQTopic("topic");
    startConsumer("queue", open(CLIENT_ACKNOWLEDGE, null).createConsumer(queue("queue")));
    startConsumer("topic", open(CLIENT_ACKNOWLEDGE, "kills").createDurableSubscriber(topic, "d"));
    startSender("queue", queue("queue"));
    startSender("topic", topic);
    startSender("input", queue("input"));

    Session batches = open(SESSION_TRANSACTED, null);
    MessageProducer both = batches.createProducer(null);
    senders.add(repeat("batch committed", true, () -> {
      String text = "" + serial.incrementAndGet();
      for (String to : List.of("left", "right")) {
        both.send(queue(to), batches.createTextMessage(text));
      }
      batches.commit();
      return text;
    }));

    Session moves = open(SESSION_TRANSACTED, null);
    MessageConsumer input = moves.createConsumer(queue("input"));
    MessageProducer output = moves.createProducer(queue("output"));
    repeat("move committed", false, () -> {
      String text = ((TextMessage) input.receive()).getText();
      try {
        output.send(moves.createTextMessage(text));
      } catch (jakarta.jms.IllegalStateException rollbackOnly) {
        moves.rollback();
        return null;
      }
      moves.commit();
      return text;
    });
  }

  private static ActiveMQQueue queue(String name) {
    return new ActiveMQQueue(name);
  }

  private static void startSender(String name, Destination destination) throws JMSException {
    Session session = open(AUTO_ACKNOWLEDGE, null);
    MessageProducer producer = session.createProducer(destination);
    senders.add(repeat(name + " sent", true, () -> {
      String text = "" + serial.incrementAndGet();
      producer.send(session.createTextMessage(text));
      return text;
    }));
  }

  private static void startConsumer(String name, MessageConsumer consumer) {
    repeat(name + " received", false, () -> {
      var message = (TextMessage) consumer.receive();
      message.acknowledge();
      return message.getText();
    });
  }

  /** Records the text of each step. A commit in doubt throws like a rollback. */
  private static Thread repeat(String name, boolean isSender, Callable<String> step) {
    var count = new AtomicInteger();
    counts.put(name, count);
    var thread = new Thread(() -> {
      while (isSending || !isSender) {
        try {
          if (isSender) Thread.sleep(PAUSE_MS);
          String text = step.call();
          if (text != null && set(name).add(text)) count.incrementAndGet();
        } catch (TransactionRolledBackException expected) {
          continue;
        } catch (Exception error) {
          violations.add(name + ": " + error);
          return;
        }
      }
    });
    thread.start();
    return thread;
  }

  private static void await(String what, Callable<Boolean> condition) throws Exception {
    for (int ms = 0; !condition.call(); ms += PAUSE_MS) {
      if (ms > WAIT_MS) throw new Exception("timed out: " + what + " " + counts + violations);
      Thread.sleep(PAUSE_MS);
    }
  }

  private static String progress() throws Exception {
    var before = new TreeMap<String, Integer>();
    counts.forEach((name, count) -> before.put(name, count.get()));
    for (String name : counts.keySet()) {
      await(name, () -> counts.get(name).get() > before.get(name));
    }
    return counts.toString();
  }

  private static String finish() throws Exception {
    isSending = false;
    for (Thread sender : senders) sender.join();
    for (String name : List.of("queue", "topic")) {
      await("lost from " + name, () -> set(name + " received").containsAll(set(name + " sent")));
    }
    List<String> left = drain("left", Set.of());
    List<String> right = drain("right", Set.of());
    List<String> output = drain("output", set("input sent"));
    check(new HashSet<>(left).equals(new HashSet<>(right)), "a batch is incomplete");
    check(left.containsAll(set("batch committed")), "a committed batch is lost");
    for (List<String> list : List.of(left, right, output)) {
      check(new HashSet<>(list).size() == list.size(), "a transaction took effect twice");
    }
    return "{\"counts\":" + counts.values() + ",\"violations\":"
        + violations.stream().map(text -> '"' + text.replaceAll("[\"\\\\\n]", " ") + '"').toList()
        + "}";
  }

  /** Reads the awaited texts, and then up to a last message. It suppresses no duplicates. */
  private static List<String> drain(String name, Set<String> awaited) throws Exception {
    Connection connection = new ActiveMQConnectionFactory(urls[0]).createConnection();
    connection.start();
    Session session = connection.createSession(false, AUTO_ACKNOWLEDGE);
    MessageConsumer consumer = session.createConsumer(queue(name));
    var missing = new HashSet<>(awaited);
    var received = new ArrayList<String>();
    for (boolean isEnding = false; !received.contains("end"); ) {
      if (missing.isEmpty() && !isEnding) {
        session.createProducer(queue(name)).send(session.createTextMessage("end"));
        isEnding = true;
      }
      var message = (TextMessage) consumer.receive(WAIT_MS);
      if (message == null) throw new Exception("lost from " + name + ": " + missing);
      missing.remove(message.getText());
      received.add(message.getText());
    }
    return received;
  }

  private static void check(boolean holds, String violation) {
    if (!holds) violations.add(violation);
  }
}
