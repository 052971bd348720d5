// Bodies, headers and properties, and the ways to send them.
import static jakarta.jms.Session.AUTO_ACKNOWLEDGE;

import jakarta.jms.*;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

class Messages {
  private static final String ODD_TEXT = "a\0\u00e9\u20ac\ud83d\ude00\ufffd\ud800";
  private static final List<Object> VALUES = List.of(true, (byte) -1, (short) -2, 3,
      Long.MIN_VALUE, 0.1f, -0.0, Double.NaN, "\u00e9", "", "x".repeat(70_000));

  static final Map<String, Scenario.Body> ALL = Map.of(
      "bodies", s -> bodies(s, ""),
      "compressed", s -> bodies(s, "jms.useCompression=true"),
      "headers", Messages::headers,
      "emoji-property", Messages::emojiProperty,
      "producer-window", Messages::producerWindow);

  static void bodies(Scenario s, String options) throws Exception {
    Session session = s.session(AUTO_ACKNOWLEDGE, options);
    MessageProducer producer = session.createProducer(s.queue);
    MessageConsumer consumer = s.session().createConsumer(s.queue);
    for (String text : new String[] {ODD_TEXT, "", null, "\u00e9".repeat(1_000_000)}) {
      producer.send(session.createTextMessage(text));
      String received = ((TextMessage) Scenario.next(consumer)).getText();
      s.note("text", java.util.Objects.equals(text, received));
    }

    BytesMessage bytes = session.createBytesMessage();
    bytes.writeBytes(new byte[] {0, -1, 2});
    producer.send(bytes);
    bytes = (BytesMessage) Scenario.next(consumer);
    byte[] body = new byte[(int) bytes.getBodyLength()];
    bytes.readBytes(body);
    s.note("bytes", Arrays.toString(body));

    MapMessage map = session.createMapMessage();
    StreamMessage stream = session.createStreamMessage();
    for (int i = 0; i < VALUES.size(); i++) {
      map.setObject("" + i, VALUES.get(i));
      stream.writeObject(VALUES.get(i));
    }
    map.setObject("nested", Map.of("list", List.of(1L, 'c')));
    stream.writeString(ODD_TEXT);
    producer.send(map);
    producer.send(stream);
    map = (MapMessage) Scenario.next(consumer);
    stream = (StreamMessage) Scenario.next(consumer);
    boolean isSame = true;
    for (int i = 0; i < VALUES.size(); i++) {
      isSame &= VALUES.get(i).equals(map.getObject("" + i));
      isSame &= VALUES.get(i).equals(stream.readObject());
    }
    s.note("map and stream", isSame && stream.readString().equals(ODD_TEXT));
    s.note("nested", map.getObject("nested"));

    producer.send(session.createObjectMessage(new java.util.ArrayList<>(List.of(1, "two"))));
    s.note("object", ((ObjectMessage) Scenario.next(consumer)).getObject());
    producer.send(session.createMessage());
    s.note("empty", Scenario.next(consumer).getClass().getSimpleName());
  }

  static void headers(Scenario s) throws Exception {
    Session session = s.session();
    Message sent = session.createMessage();
    sent.setJMSCorrelationID(ODD_TEXT);
    sent.setJMSType("order");
    sent.setJMSReplyTo(s.topic);
    for (int i = 0; i < VALUES.size(); i++) sent.setObjectProperty("p" + i, VALUES.get(i));
    session.createProducer(s.queue).send(sent, DeliveryMode.NON_PERSISTENT, 7, 600_000);
    String selector = "JMSPriority = 7 AND JMSType = 'order' AND p3 = 3 AND p0";
    Message got = Scenario.next(s.session().createConsumer(s.queue, selector));
    s.note("id and times", got.getJMSMessageID().equals(sent.getJMSMessageID())
        && got.getJMSTimestamp() == sent.getJMSTimestamp()
        && got.getJMSExpiration() == sent.getJMSExpiration());
    s.note("others", got.getJMSCorrelationID().equals(ODD_TEXT)
        && got.getJMSReplyTo().equals(s.topic) && got.getJMSDestination().equals(s.queue)
        && got.getJMSDeliveryMode() == DeliveryMode.NON_PERSISTENT);
    boolean isSame = true;
    for (int i = 0; i < VALUES.size(); i++) {
      isSame &= VALUES.get(i).equals(got.getObjectProperty("p" + i));
    }
    s.note("properties", isSame);
  }

  static void emojiProperty(Scenario s) throws Exception {
    String emoji = "\ud83d\ude00";
    s.send(s.queue, "x", 4, 0, message -> message.setStringProperty("mood", emoji));
    Message message = Scenario.next(s.session().createConsumer(s.queue));
    s.note("intact", emoji.equals(message.getStringProperty("mood")));
  }

  static void producerWindow(Scenario s) throws Exception {
    String options = "jms.useAsyncSend=true&jms.producerWindowSize=8192";
    Session session = s.session(AUTO_ACKNOWLEDGE, options);
    MessageProducer producer = session.createProducer(s.queue);
    var texts = java.util.stream.IntStream.range(0, 100).mapToObj(Integer::toString).toList();
    for (String text : texts) {
      Message message = session.createTextMessage(text);
      message.setStringProperty("padding", "x".repeat(500));
      producer.send(message);
    }
    s.note("in order", Scenario.take(s.session().createConsumer(s.queue), 100).equals(texts));
  }
}
