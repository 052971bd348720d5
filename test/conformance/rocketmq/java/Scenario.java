// One run of a scenario: its topic, group and clients, and what it observed.
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;

class Scenario {
  interface Body {
    void run(Scenario scenario) throws Exception;
  }

  interface Setup {
    void apply(DefaultMQPushConsumer consumer) throws Exception;
  }

  /** Tells the runs on one broker apart. */
  private static final String RUN = System.getProperty("run");

  final Broker broker;
  final DefaultMQProducer producer;
  final String topic;
  final String group;
  private final Consumer<String> output;
  private final List<Runnable> cleanups = new ArrayList<>();

  Scenario(Broker broker, String name, Consumer<String> output) {
    this.broker = broker;
    this.output = output;
    producer = broker.producer;
    topic = name + "-" + RUN;
    group = "g-" + topic;
  }

  void note(String label, Object... values) {
    var line = new StringBuilder(label).append(':');
    for (Object value : values) line.append(' ').append(value);
    output.accept(line.toString().replace(group, "GROUP").replace(topic, "TOPIC"));
  }

  void createTopic(int queues) throws Exception {
    broker.createTopic(topic, queues);
  }

  MessageQueue queue(int id) {
    return new MessageQueue(topic, broker.brokerName, id);
  }

  Message message(String body) {
    return new Message(topic, body.getBytes(UTF_8));
  }

  Message message(String body, String tag, String keys) {
    return new Message(topic, tag, keys, body.getBytes(UTF_8));
  }

  /** Sends to queue 0, and returns the last result. */
  SendResult send(String... bodies) throws Exception {
    SendResult result = null;
    for (String body : bodies) result = producer.send(message(body), queue(0));
    return result;
  }

  /** Returns a time after every earlier store and before every later one. */
  static long timeBetweenSends() throws InterruptedException {
    Thread.sleep(5);
    long nowMs = System.currentTimeMillis();
    Thread.sleep(5);
    return nowMs;
  }

  /**
   * For a client that would disturb a shared instance, or that leaves its group: the instance's
   * heartbeat can overtake the departure.
   */
  <T extends ClientConfig> T isolated(T client) {
    broker.onNode(2, client).setUnitName("own" + System.nanoTime());
    return client;
  }

  Inbox consume() throws Exception {
    return consume(1, consumer -> {});
  }

  /** Starts a push consumer. Its one thread keeps the order within a queue. */
  Inbox consume(int node, Setup setup) throws Exception {
    var inbox = new Inbox();
    var consumer = broker.onNode(node, new DefaultMQPushConsumer(group));
    inbox.consumer = consumer;
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setConsumeThreadMin(1);
    consumer.setConsumeThreadMax(1);
    consumer.setAwaitTerminationMillisWhenShutdown(Broker.TIMEOUT_MS);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener(inbox);
    setup.apply(consumer);
    consumer.start();
    onClose(consumer::shutdown);
    return inbox;
  }

  /** Pull consumers would share an instance of their own, which stops with the last of them. */
  DefaultMQPullConsumer puller() throws Exception {
    var consumer = isolated(new DefaultMQPullConsumer(group + "-pull"));
    consumer.setConsumerPullTimeoutMillis(Broker.TIMEOUT_MS);
    consumer.start();
    onClose(consumer::shutdown);
    return consumer;
  }

  /** RocketMQ indexes a message after it has acknowledged it. */
  void awaitEnd(int queue, long offset) throws Exception {
    Wait.until("end offset " + offset, () -> producer.maxOffset(queue(queue)) == offset);
  }

  void awaitCommitted(long offset) throws Exception {
    Wait.until("committed offset " + offset, () -> offset
        == broker.admin.examineConsumeStats(group, topic).getOffsetTable().get(queue(0))
            .getConsumerOffset());
  }

  List<Integer> queuesOf(Inbox member) {
    return member.consumer.getDefaultMQPushConsumerImpl().getRebalanceImpl().getProcessQueueTable()
        .entrySet().stream()
        .filter(entry -> entry.getKey().getTopic().equals(topic) && !entry.getValue().isDropped())
        .map(entry -> entry.getKey().getQueueId()).sorted().toList();
  }

  void onClose(Runnable cleanup) {
    cleanups.add(cleanup);
  }

  void close() {
    cleanups.forEach(Runnable::run);
  }

  static String body(Message message) {
    return new String(message.getBody(), UTF_8);
  }

  static List<String> bodies(List<MessageExt> messages) {
    return messages == null ? List.of() : messages.stream().map(Scenario::body).toList();
  }

  static List<String> sortedBodies(List<MessageExt> messages) {
    return bodies(messages).stream().sorted().toList();
  }

  /** The result, or the innermost response code or exception. */
  static String outcome(Callable<Object> call) {
    try {
      return String.valueOf(call.call());
    } catch (Exception error) {
      String text = error.getClass().getSimpleName();
      for (Throwable cause = error; cause != null; cause = cause.getCause()) {
        int code = -1;
        if (cause instanceof MQBrokerException refusal) code = refusal.getResponseCode();
        if (cause instanceof MQClientException refusal) code = refusal.getResponseCode();
        if (code >= 0) text = "error " + code;
      }
      return text;
    }
  }
}
