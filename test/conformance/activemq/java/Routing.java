// Which consumer gets a message, and when.
import jakarta.jms.*;
import java.util.List;
import java.util.Map;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.command.ActiveMQTopic;

class Routing {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "priority", Routing::priority,
      "scheduled", Routing::scheduled,
      "groups", Routing::groups,
      "exclusive", Routing::exclusive,
      "wildcards", Routing::wildcards,
      "virtual-topic", Routing::virtualTopic,
      "durable", Routing::durable,
      "no-local", Routing::noLocal,
      "request-reply", Routing::requestReply);

  static void priority(Scenario s) throws Exception {
    for (int priority : new int[] {1, 9, 4, 8}) {
      s.send(s.queue, "" + priority, priority, 0, message -> {});
    }
    s.note("order", Scenario.take(s.session().createConsumer(s.queue), 4));
  }

  static void scheduled(Scenario s) throws Exception {
    // A failover client drops a message whose id it has seen.
    var factory = new org.apache.activemq.ActiveMQConnectionFactory("failover:(" + s.url() + ")");
    try (Connection connection = factory.createConnection()) {
      connection.start();
      MessageConsumer consumer = connection.createSession(false, 1).createConsumer(s.queue);
      long startMs = System.currentTimeMillis();
      s.send(s.queue, "later", 4, 0, message -> {
        message.setLongProperty("AMQ_SCHEDULED_DELAY", 2_000);
        message.setLongProperty("AMQ_SCHEDULED_PERIOD", 1_000);
        message.setIntProperty("AMQ_SCHEDULED_REPEAT", 1);
      });
      s.note("received", Scenario.take(consumer, 2));
      s.note("delayed", System.currentTimeMillis() - startMs >= 2_000);
    }
  }

  static void groups(Scenario s) throws Exception {
    var owners = new java.util.concurrent.LinkedBlockingQueue<String>();
    for (String name : List.of("first", "second")) {
      s.session().createConsumer(s.queue).setMessageListener(message ->
          owners.add(((org.apache.activemq.command.Message) message).getGroupID() + name));
    }
    for (String group : "xxyyxyxxyy".split("")) {
      s.send(s.queue, group, 4, 0, message -> message.setStringProperty("JMSXGroupID", group));
    }
    var pairs = new java.util.HashSet<String>();
    for (int i = 0; i < 10; i++) {
      pairs.add(owners.poll(Scenario.WAIT_MS, java.util.concurrent.TimeUnit.MILLISECONDS));
    }
    s.note("pairs of group and consumer", pairs.contains(null) ? "missing" : pairs.size());
  }

  static void exclusive(Scenario s) throws Exception {
    var queue = new ActiveMQQueue(s.id + "?consumer.exclusive=true");
    Session session = s.session();
    MessageConsumer active = session.createConsumer(queue);
    MessageConsumer standby = s.session().createConsumer(queue);
    s.send(s.queue, "abcd");
    s.note("active", Scenario.take(active, 4));
    Acknowledging.close(session);
    s.send(s.queue, "e");
    s.note("standby", Scenario.take(standby, 1));
  }

  static void wildcards(Scenario s) throws Exception {
    MessageConsumer one = s.session().createConsumer(new ActiveMQTopic(s.id + ".*"));
    MessageConsumer any = s.session().createConsumer(new ActiveMQTopic(s.id + ".>"));
    MessageConsumer queues = s.session().createConsumer(new ActiveMQQueue(s.id + ".*"));
    s.send(new ActiveMQTopic(s.id + ".a.b"), "1");
    s.send(new ActiveMQQueue(s.id + ".a," + s.id + ".b,topic://" + s.id + ".c"), "2");
    s.note("one word", Scenario.take(one, 1));
    s.note("any words", Scenario.take(any, 2));
    s.note("queues", Scenario.take(queues, 2));
  }

  static void virtualTopic(Scenario s) throws Exception {
    String name = "VirtualTopic." + s.id;
    Session session = s.session();
    session.createConsumer(new ActiveMQQueue("Consumer.A." + name));
    Acknowledging.close(session);
    MessageConsumer b = s.session().createConsumer(new ActiveMQQueue("Consumer.B." + name));
    s.send(new ActiveMQTopic(name), "ab");
    s.note("online", Scenario.take(b, 2));
    MessageConsumer a = s.session().createConsumer(new ActiveMQQueue("Consumer.A." + name));
    s.note("returning", Scenario.take(a, 2));
  }

  static void durable(Scenario s) throws Exception {
    String selector = "JMSPriority = 4";
    Session session = s.session(Session.AUTO_ACKNOWLEDGE, "jms.clientID=" + s.id);
    session.createDurableSubscriber(s.topic, "news", selector, false);
    Acknowledging.close(session);
    s.send(s.topic, "skipped", 5, 0, message -> {});
    s.send(s.topic, "ab");
    Session again = s.session(Session.AUTO_ACKNOWLEDGE, "jms.clientID=" + s.id);
    MessageConsumer consumer = again.createDurableSubscriber(s.topic, "news", selector, false);
    s.note("kept", Scenario.take(consumer, 2));
    s.noteFailure("second", () -> again.createDurableSubscriber(s.topic, "news", selector, false));
    s.noteFailure("unsubscribe while active", () -> again.unsubscribe("news"));
    consumer.close();
    s.noteFailure("unsubscribe", () -> again.unsubscribe("news"));
    s.noteFailure("unsubscribe again", () -> again.unsubscribe("news"));
  }

  static void noLocal(Scenario s) throws Exception {
    Session session = s.session();
    MessageConsumer consumer = session.createConsumer(s.topic, null, true);
    session.createProducer(s.topic).send(session.createTextMessage("own"));
    s.send(s.topic, "a");
    s.note("received", Scenario.take(consumer, 1));
  }

  static void requestReply(Scenario s) throws Exception {
    Session server = s.session();
    MessageConsumer requests = server.createConsumer(s.queue);
    Session client = s.session();
    for (Destination to : List.of(client.createTemporaryQueue(), client.createTemporaryTopic())) {
      MessageConsumer replies = client.createConsumer(to);
      s.send(s.queue, "ping", 4, 0, message -> message.setJMSReplyTo(to));
      MessageProducer producer = server.createProducer(Scenario.next(requests).getJMSReplyTo());
      producer.send(server.createTextMessage("pong"));
      s.note("reply", Scenario.take(replies, 1));
      replies.close();
      if (to instanceof TemporaryQueue queue) queue.delete();
    }
  }
}
