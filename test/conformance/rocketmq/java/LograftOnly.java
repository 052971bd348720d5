// Scenarios that need lograft: topics shared with Kafka clients, and its TLS, users and ACLs.
// The test prepares their topics, users and listeners.
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.RPCHook;

class LograftOnly {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "from-kafka", LograftOnly::fromKafka,
      "to-kafka", LograftOnly::toKafka,
      "signed", LograftOnly::signed,
      "bad-keys", LograftOnly::badKeys,
      "denied", LograftOnly::denied);

  /** Has TLS and requires signatures. */
  private static final String SECURED = System.getProperty("secured.address");
  private static final String SECRET = System.getProperty("secured.secret");

  static void fromKafka(Scenario s) throws Exception {
    Inbox inbox = s.consume(1, consumer -> consumer.subscribe(s.topic, "paid"));
    for (MessageExt m : inbox.await(2)) {
      s.note("received", m.getQueueOffset(), Scenario.body(m), m.getTags(), m.getKeys(),
          m.getUserProperty("region"));
    }
    inbox.consumer.shutdown();
    s.awaitCommitted(3);
  }

  static void toKafka(Scenario s) throws Exception {
    s.createTopic(1);
    for (String body : List.of("short", "compressed ".repeat(1_000))) {
      Message message = s.message(body, "paid", "order-1");
      message.putUserProperty("region", "eu");
      s.note("send", s.producer.send(message).getSendStatus());
    }
  }

  /** The user `app` may use the topics and groups of this scenario. */
  static void signed(Scenario s) throws Exception {
    var producer = producer(s, keys("app", SECRET));
    s.note("first send", producer.send(s.message("a")).getSendStatus());
    var batch = List.of(s.message("b", "订单", "key"), s.message("c"));
    s.note("batch", producer.send(batch).getSendStatus());
    var inbox = new Inbox();
    var consumer = secured(s, new DefaultMQPushConsumer(
        s.group, keys("app", SECRET), new AllocateMessageQueueAveragely()));
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(s.topic, "*");
    consumer.registerMessageListener(inbox);
    consumer.start();
    s.onClose(consumer::shutdown);
    s.note("received", Scenario.sortedBodies(inbox.await(3)));
  }

  static void badKeys(Scenario s) throws Exception {
    s.createTopic(1);
    noteSend(s, "wrong secret", keys("app", "wrong secret"));
    noteSend(s, "unknown user", keys("nobody", SECRET));
    noteSend(s, "unsigned", null);
    s.note("stored", s.producer.maxOffset(s.queue(0)));
  }

  /** `app` may only describe this topic. */
  static void denied(Scenario s) throws Exception {
    s.createTopic(1);
    s.producer.send(s.message("secret", "", "key"));
    var producer = producer(s, keys("app", SECRET));
    s.note("send", Scenario.outcome(() -> producer.send(s.message("a"))));
    s.note("query", Scenario.outcome(
        () -> producer.queryMessage(s.topic, "key", 1, 0, Long.MAX_VALUE)));
    var consumer = secured(s, new DefaultMQPullConsumer(s.group, keys("app", SECRET)));
    consumer.start();
    s.onClose(consumer::shutdown);
    s.note("pull", Scenario.outcome(() -> consumer.pull(s.queue(0), "*", 0, 1)));
    s.note("stored", s.producer.maxOffset(s.queue(0)));
  }

  private static void noteSend(Scenario s, String label, RPCHook keys) throws Exception {
    var producer = producer(s, keys);
    s.note(label, Scenario.outcome(() -> producer.send(s.message("a"))));
  }

  private static DefaultMQProducer producer(Scenario s, RPCHook keys) throws Exception {
    var producer = secured(s, new DefaultMQProducer(s.group, keys));
    producer.setSendMsgTimeout(Broker.TIMEOUT_MS);
    producer.start();
    s.onClose(producer::shutdown);
    return producer;
  }

  private static <T extends ClientConfig> T secured(Scenario s, T client) {
    s.isolated(client).setNamesrvAddr(SECURED);
    client.setUseTLS(true);
    return client;
  }

  private static RPCHook keys(String user, String secret) {
    return new AclClientRPCHook(new SessionCredentials(user, secret));
  }
}
