// JMS clients with `failover:`. The arguments are the nodes' URLs.
//   jms-queue, jms-topic   synchronous sends to a queue and to a durable subscriber, on any node
//   jms-N                  transactions through node N, which send parts 0 and 1 to `jms-N` and
//                          part 2 to `jms-N-in`. Transactions on the next node move that to `jms-N`
import static jakarta.jms.Session.*;

import jakarta.jms.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.command.ActiveMQTopic;

public final class JmsFlows {
  private static final int PREFETCH = 2;
  private static final int ABORT_PERCENT = 15;
  private static final String DURABLE = "chaos";

  public static void main(String[] urls) {
    Flows.main(() -> {
      // A client learns of the other nodes from the first one.
      startPlain("jms-queue", new ActiveMQQueue("jms-queue"), url(urls[0], true));
      startPlain("jms-topic", new ActiveMQTopic("jms-topic"), url(urls[urls.length - 1], true));
      for (int node = 1; node <= urls.length; node++) {
        String flow = "jms-" + node;
        String other = url(urls[node % urls.length], false);
        startTransactions(flow, url(urls[node - 1], false));
        startMover(flow, other);
        startConsumer(flow, new ActiveMQQueue(flow), other);
      }
    });
  }

  private static String url(String node, boolean mayFailOver) {
    return "failover:(" + node + ")?maxReconnectDelay=500&updateURIsSupported=" + mayFailOver;
  }

  private static Connection connect(String url, String clientId) throws JMSException {
    var factory = new ActiveMQConnectionFactory(url);
    factory.setClientID(clientId);
    factory.getPrefetchPolicy().setAll(PREFETCH);
    factory.getRedeliveryPolicy().setMaximumRedeliveries(-1);
    factory.getRedeliveryPolicy().setInitialRedeliveryDelay(100);
    // The client would hide a message that the broker has stored twice.
    factory.setCheckForDuplicates(false);
    Connection connection = factory.createConnection();
    try {
      connection.start();
    } catch (JMSException error) {
      connection.close();
      throw error;
    }
    return connection;
  }

  private static void startPlain(String flow, Destination to, String url) throws JMSException {
    if (to instanceof Topic) {
      try (Connection connection = connect(url, DURABLE)) {
        subscribe(connection, to);
      }
    }
    startConsumer(flow, to, url);
    Session session = connect(url, null).createSession(false, AUTO_ACKNOWLEDGE);
    MessageProducer producer = session.createProducer(to);
    Flows.keepSending(flow, number -> {
      Flows.print("sent", flow, number, 0);
      producer.send(session.createTextMessage(number + " 0"));
      Flows.print("confirmed", flow, number);
    });
  }

  /** A commit in doubt throws like a rollback, so its outcome stays unknown. */
  private static void startTransactions(String flow, String url) throws JMSException {
    Session session = connect(url, null).createSession(true, SESSION_TRANSACTED);
    MessageProducer producer = session.createProducer(null);
    Flows.keepSending(flow, number -> {
      Flows.print("sent", flow, number, 0);
      boolean isCommit = false;
      try {
        for (int part = 0; part < 3; part++) {
          var queue = new ActiveMQQueue(part < 2 ? flow : flow + "-in");
          producer.send(queue, session.createTextMessage(number + " " + part));
        }
        isCommit = Flows.random(100) >= ABORT_PERCENT;
      } finally {
        if (isCommit) session.commit();
        Flows.print(isCommit ? "confirmed" : "aborted", flow, number);
        if (!isCommit) session.rollback();
      }
    });
  }

  private static void startMover(String flow, String url) {
    Flows.repeat(flow + "-mover", () -> {
      try (Connection connection = connect(url, null)) {
        Session session = connection.createSession(true, SESSION_TRANSACTED);
        MessageConsumer input = session.createConsumer(new ActiveMQQueue(flow + "-in"));
        MessageProducer output = session.createProducer(new ActiveMQQueue(flow));
        while (true) {
          output.send(session.createTextMessage(((TextMessage) input.receive()).getText()));
          session.commit();
        }
      }
    });
  }

  private static void startConsumer(String flow, Destination from, String url) {
    var firstDeliveries = new AtomicInteger();
    Flows.repeat(flow + "-consumer", () -> {
      Flows.awaitConsumers(false);
      try (Connection connection = connect(url, from instanceof Topic ? DURABLE : null)) {
        MessageConsumer consumer = subscribe(connection, from);
        while (!Flows.areConsumersAway) {
          var message = (TextMessage) consumer.receive(200);
          if (message == null) continue;
          int position = message.getJMSRedelivered() ? -1 : firstDeliveries.getAndIncrement();
          Flows.print("received", flow, message.getText(), position);
          message.acknowledge();
        }
      }
    });
  }

  private static MessageConsumer subscribe(Connection connection, Destination from)
      throws JMSException {
    Session session = connection.createSession(false, CLIENT_ACKNOWLEDGE);
    return from instanceof Topic topic
        ? session.createDurableSubscriber(topic, DURABLE)
        : session.createConsumer(from);
  }
}
