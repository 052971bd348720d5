// One scenario on one broker: its connections, its destinations and its observations.
import jakarta.jms.*;
import java.util.ArrayList;
import java.util.List;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.command.ActiveMQTopic;

class Scenario {
  static final int WAIT_MS = 60_000;

  interface Body {
    void run(Scenario scenario) throws Exception;
  }

  interface Action {
    void run() throws Exception;
  }

  interface Setup {
    void apply(Message message) throws JMSException;
  }

  /** Unique among all scenarios and client versions. */
  final String id;
  final ActiveMQQueue queue;
  final ActiveMQTopic topic;
  private final String label;
  private final String[] urls;
  private final List<Connection> connections = new ArrayList<>();
  private int urlCount;
  private Session sender;

  Scenario(String broker, String[] urls, String name) {
    this.urls = urls;
    label = broker + "\t" + name + "\t";
    id = name + "." + System.getProperty("run");
    queue = new ActiveMQQueue(id);
    topic = new ActiveMQTopic(id);
  }

  void run(Body body) {
    try {
      body.run(this);
      for (Connection connection : connections) connection.close();
    } catch (Throwable error) {
      note("failed", error);
      error.printStackTrace();
    }
  }

  void note(String what, Object value) {
    System.out.println(label + what + ": " + String.valueOf(value).replace('\n', ' '));
  }

  void noteFailure(String what, Action action) {
    try {
      action.run();
      note(what, "accepted");
    } catch (Exception error) {
      note(what, error.getClass().getSimpleName());
    }
  }

  /** Each call names the next node. */
  String url() {
    return urls[urlCount++ % urls.length];
  }

  /** Not started, so that it can still get a client id. */
  Connection connect(String options) throws JMSException {
    var factory = new ActiveMQConnectionFactory(url() + "?" + options);
    factory.setTrustAllPackages(true);
    connections.add(factory.createConnection());
    return connections.get(connections.size() - 1);
  }

  Session session(int mode, String options) throws JMSException {
    Connection connection = connect(options);
    connection.start();
    return connection.createSession(mode == Session.SESSION_TRANSACTED, mode);
  }

  Session session() throws JMSException {
    return session(Session.AUTO_ACKNOWLEDGE, "");
  }

  /** Sends each character as a message. */
  void send(Destination destination, String texts) throws JMSException {
    for (String text : texts.split("")) send(destination, text, 4, 0, message -> {});
  }

  void send(Destination destination, String text, int priority, long ttlMs, Setup setup)
      throws JMSException {
    if (sender == null) sender = session();
    Message message = sender.createTextMessage(text);
    message.setStringProperty("scenario", id);
    setup.apply(message);
    MessageProducer producer = sender.createProducer(destination);
    producer.send(message, DeliveryMode.PERSISTENT, priority, ttlMs);
    producer.close();
  }

  Message nextDeadLetter() throws JMSException {
    var deadLetters = new ActiveMQQueue("ActiveMQ.DLQ");
    return next(session().createConsumer(deadLetters, "scenario = '" + id + "'"));
  }

  static Message next(MessageConsumer consumer) throws JMSException {
    Message message = consumer.receive(WAIT_MS);
    if (message == null) throw new JMSException("no message arrived");
    return message;
  }

  /** A redelivered message has a mark after its text. */
  static String text(Message message) throws JMSException {
    return ((TextMessage) message).getText() + (message.getJMSRedelivered() ? "*" : "");
  }

  static List<String> take(MessageConsumer consumer, int count) throws JMSException {
    var texts = new ArrayList<String>();
    while (texts.size() < count) texts.add(text(next(consumer)));
    return texts;
  }

  /** What the queue still holds, found by sending a last message. */
  List<String> rest(Queue from) throws JMSException {
    send(from, "$");
    MessageConsumer consumer = session().createConsumer(from);
    var texts = new ArrayList<String>();
    for (String text; !(text = text(next(consumer))).equals("$"); ) texts.add(text);
    consumer.close();
    return texts;
  }
}
