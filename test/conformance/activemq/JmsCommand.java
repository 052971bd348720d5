// Sends and receives single messages for tests in other languages. Argument: the broker's URL.
// Each command and each response is one line. Bodies, names and values are base64.
//   send DESTINATION text|bytes BODY NAME:VALUE...
//   subscribe DESTINATION
//   receive DESTINATION        responds with the command, then as `send` from its second argument
import static java.nio.charset.StandardCharsets.UTF_8;

import jakarta.jms.*;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Base64;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.command.ActiveMQDestination;
import org.apache.activemq.command.ActiveMQMessage;

public class JmsCommand {
  private static final int WAIT_MS = 30_000;
  private static final Map<Destination, MessageConsumer> consumers = new HashMap<>();
  private static Session session;

  public static void main(String[] args) {
    try {
      Connection connection = new ActiveMQConnectionFactory(args[0]).createConnection();
      connection.start();
      session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        String[] words = line.split(" ", -1);
        var to = ActiveMQDestination.createDestination(words[1], ActiveMQDestination.QUEUE_TYPE);
        if (words[0].equals("send")) send(to, words);
        else if (!consumers.containsKey(to)) consumers.put(to, session.createConsumer(to));
        System.out.println(line + (words[0].equals("receive") ? receive(to) : ""));
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
    Runtime.getRuntime().halt(1);
  }

  private static void send(Destination destination, String[] words) throws JMSException {
    boolean isText = words[2].equals("text");
    Message message =
        isText ? session.createTextMessage(decode(words[3])) : session.createBytesMessage();
    if (!isText) ((BytesMessage) message).writeBytes(Base64.getDecoder().decode(words[3]));
    for (int i = 4; i < words.length; i++) {
      String[] pair = words[i].split(":", -1);
      message.setStringProperty(decode(pair[0]), decode(pair[1]));
    }
    session.createProducer(destination).send(message);
  }

  private static String receive(Destination destination) throws JMSException {
    var message = (ActiveMQMessage) consumers.get(destination).receive(WAIT_MS);
    if (message == null) throw new JMSException("no message arrived from " + destination);
    var line = new StringBuilder();
    if (message instanceof TextMessage text) line.append(" text " + encode(text.getText()));
    else {
      byte[] body = new byte[(int) ((BytesMessage) message).getBodyLength()];
      ((BytesMessage) message).readBytes(body);
      line.append(" bytes " + Base64.getEncoder().encodeToString(body));
    }
    for (Object name : Collections.list((java.util.Enumeration<?>) message.getPropertyNames())) {
      // The client adds this one.
      if (name.equals("JMSXDeliveryCount")) continue;
      line.append(" " + encode(name) + ":" + encode(message.getStringProperty((String) name)));
    }
    String group = message.getGroupID();
    return line + (group == null ? "" : " " + encode("JMSXGroupID") + ":" + encode(group));
  }

  private static String decode(String base64) {
    return new String(Base64.getDecoder().decode(base64), UTF_8);
  }

  private static String encode(Object value) {
    return Base64.getEncoder().encodeToString(String.valueOf(value).getBytes(UTF_8));
  }
}
