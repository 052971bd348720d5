// Acknowledgement modes, prefetch, redelivery and dead letters.
import static jakarta.jms.Session.*;

import jakarta.jms.*;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.apache.activemq.ActiveMQSession;
import org.apache.activemq.command.ActiveMQMessage;
import org.apache.activemq.command.ActiveMQQueue;

class Acknowledging {
  private static final String NO_DELAY = "jms.redeliveryPolicy.initialRedeliveryDelay=0";
  private static final String SMALL_PREFETCH = "jms.prefetchPolicy.all=4";

  static final Map<String, Scenario.Body> ALL = Map.of(
      "client-ack", Acknowledging::clientAck,
      "individual-ack", Acknowledging::individualAck,
      "optimized-ack", s -> batched(s, AUTO_ACKNOWLEDGE, "&jms.optimizeAcknowledge=true"),
      "dups-ok", s -> batched(s, DUPS_OK_ACKNOWLEDGE, ""),
      "transacted", Acknowledging::transacted,
      "poison", Acknowledging::poison,
      "expiry", Acknowledging::expiry,
      "zero-prefetch", Acknowledging::zeroPrefetch,
      "browser", Acknowledging::browser);

  /** Closing a consumer is asynchronous, but closing its connection is not. */
  static void close(Session session) throws JMSException {
    ((ActiveMQSession) session).getConnection().close();
  }

  static void clientAck(Scenario s) throws Exception {
    s.send(s.queue, "abcdefghij");
    Session session = s.session(CLIENT_ACKNOWLEDGE, SMALL_PREFETCH + "&" + NO_DELAY);
    MessageConsumer consumer = session.createConsumer(s.queue);
    s.note("beyond the prefetch", Scenario.take(consumer, 6));
    Scenario.next(consumer).acknowledge();
    s.note("next", Scenario.take(consumer, 1));
    session.recover();
    s.note("recovered", Scenario.take(consumer, 1));
    close(session);
    s.note("rest", s.rest(s.queue));
  }

  static void individualAck(Scenario s) throws Exception {
    s.send(s.queue, "abcd");
    Session session = s.session(ActiveMQSession.INDIVIDUAL_ACKNOWLEDGE, "");
    MessageConsumer consumer = session.createConsumer(s.queue);
    Scenario.next(consumer);
    Scenario.next(consumer).acknowledge();
    Scenario.next(consumer);
    close(session);
    s.note("rest", s.rest(s.queue));
  }

  static void batched(Scenario s, int mode, String options) throws Exception {
    Session session = s.session(mode, SMALL_PREFETCH + options);
    MessageConsumer subscriber = session.createConsumer(s.topic);
    for (Destination destination : List.of(s.queue, s.topic)) s.send(destination, "abcdefghij");
    s.note("topic", Scenario.take(subscriber, 10));
    s.note("queue", Scenario.take(session.createConsumer(s.queue), 7));
    close(session);
    s.note("rest", s.rest(s.queue));
  }

  static void transacted(Scenario s) throws Exception {
    var moved = new ActiveMQQueue(s.id + ".moved");
    MessageConsumer subscriber = s.session().createConsumer(s.topic);
    s.send(s.queue, "abc");
    Session session = s.session(SESSION_TRANSACTED, NO_DELAY);
    MessageConsumer consumer = session.createConsumer(s.queue);
    MessageProducer producer = session.createProducer(null);
    for (int attempt = 1; attempt <= 2; attempt++) {
      for (String text : Scenario.take(consumer, 2)) {
        producer.send(moved, session.createTextMessage(text));
      }
      producer.send(s.topic, session.createTextMessage("attempt " + attempt));
      if (attempt == 1) session.rollback();
      else session.commit();
    }
    s.note("uncommitted", Scenario.take(consumer, 1));
    close(session);
    s.note("published", Scenario.take(subscriber, 1));
    s.note("moved", s.rest(moved));
    s.note("rest", s.rest(s.queue));
  }

  static void poison(Scenario s) throws Exception {
    s.send(s.queue, "ab");
    Session session = s.session(SESSION_TRANSACTED,
        NO_DELAY + "&jms.redeliveryPolicy.redeliveryDelay=0");
    MessageConsumer consumer = session.createConsumer(s.queue);
    var counts = new ArrayList<Integer>();
    for (Message message; Scenario.text(message = Scenario.next(consumer)).startsWith("a"); ) {
      counts.add(message.getIntProperty("JMSXDeliveryCount"));
      session.rollback();
    }
    session.commit();
    s.note("deliveries", counts);
    noteDeadLetter(s, "exceeds redelivery policy limit");
  }

  static void expiry(Scenario s) throws Exception {
    s.send(s.queue, "a", 4, 200, message -> {});
    Thread.sleep(400);
    s.note("rest", s.rest(s.queue));
    noteDeadLetter(s, "Expired");
  }

  static void noteDeadLetter(Scenario s, String cause) throws JMSException {
    var dead = (ActiveMQMessage) s.nextDeadLetter();
    s.note("dead letter", ((TextMessage) dead).getText());
    s.note("origin", s.queue.equals(dead.getOriginalDestination()));
    s.note("cause", dead.getStringProperty("dlqDeliveryFailureCause").contains(cause));
  }

  static void zeroPrefetch(Scenario s) throws Exception {
    String options = "jms.prefetchPolicy.all=0";
    MessageConsumer first = s.session(AUTO_ACKNOWLEDGE, options).createConsumer(s.queue);
    MessageConsumer second = s.session(AUTO_ACKNOWLEDGE, options).createConsumer(s.queue);
    s.note("empty", first.receiveNoWait() + " " + first.receive(100));
    s.send(s.queue, "abc");
    s.note("in turn", List.of(Scenario.text(first.receive()), Scenario.text(Scenario.next(second)),
        Scenario.text(Scenario.next(first))));
  }

  static void browser(Scenario s) throws Exception {
    s.send(s.queue, "abcdefghij");
    for (String options : List.of(SMALL_PREFETCH, "jms.prefetchPolicy.all=0")) {
      var messages = s.session(AUTO_ACKNOWLEDGE, options).createBrowser(s.queue).getEnumeration();
      var texts = new StringBuilder();
      for (Object message : Collections.list((java.util.Enumeration<?>) messages)) {
        texts.append(Scenario.text((Message) message));
      }
      s.note("browsed", texts);
    }
    s.note("rest", s.rest(s.queue).size());
  }
}
