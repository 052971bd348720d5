// Scenarios for failed consumption: the retry ladder and the dead-letter topic.
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;

class Retrying {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "retry-ladder", Retrying::ladder,
      "reject", Retrying::reject,
      "orderly-dead-letter", Retrying::orderly);

  private static final int FIRST_RETRY_MS = 10_000;

  static void ladder(Scenario s) throws Exception {
    String id = sendPoison(s);
    List<Long> times = new CopyOnWriteArrayList<>();
    s.consume(1, consumer -> {
      consumer.setMaxReconsumeTimes(2);
      consumer.subscribe(s.topic, "tag");
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
        times.add(System.currentTimeMillis());
        s.note("attempt " + messages.get(0).getReconsumeTimes(), describe(messages.get(0), id));
        // The ladder's second step would take 30 s.
        if (times.size() > 1) context.setDelayLevelWhenNextConsume(1);
        return ConsumeConcurrentlyStatus.RECONSUME_LATER;
      });
    });
    Wait.until("three attempts", () -> times.size() >= 3);
    noteDeadLetter(s, id);
    s.note("waited", times.get(1) - times.get(0) >= FIRST_RETRY_MS,
        times.get(2) - times.get(1) >= 1_000);
  }

  static void reject(Scenario s) throws Exception {
    String id = sendPoison(s);
    s.consume(1, consumer -> consumer.registerMessageListener(
        (MessageListenerConcurrently) (messages, context) -> {
          context.setDelayLevelWhenNextConsume(-1);
          return ConsumeConcurrentlyStatus.RECONSUME_LATER;
        }));
    noteDeadLetter(s, id);
  }

  /** An orderly consumer retries by itself, and then sends the message to its retry topic. */
  static void orderly(Scenario s) throws Exception {
    sendPoison(s);
    s.send("next");
    List<String> seen = new CopyOnWriteArrayList<>();
    s.consume(1, consumer -> {
      consumer.setMaxReconsumeTimes(1);
      consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
        seen.add(Scenario.body(messages.get(0)));
        return seen.contains("next")
            ? ConsumeOrderlyStatus.SUCCESS : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT;
      });
    });
    Wait.until("the next message", () -> seen.contains("next"));
    s.note("attempts", seen);
    MessageExt m = awaitDeadLetter(s);
    s.note("dead letter", m.getTopic(), Scenario.body(m), m.getProperty("RETRY_TOPIC"));
  }

  private static String sendPoison(Scenario s) throws Exception {
    s.createTopic(1);
    Message message = s.message("poison", "tag", "key");
    message.putUserProperty("region", "eu");
    return s.producer.send(message).getMsgId();
  }

  private static void noteDeadLetter(Scenario s, String id) throws Exception {
    MessageExt m = awaitDeadLetter(s);
    s.note("dead letter", describe(m, id), m.getReconsumeTimes(), m.getProperty("RETRY_TOPIC"));
  }

  private static MessageExt awaitDeadLetter(Scenario s) throws Exception {
    var queue = new MessageQueue("%DLQ%" + s.group, s.broker.brokerName, 0);
    var consumer = s.puller();
    return Wait.value("a dead letter",
        () -> consumer.pull(queue, "*", 0, 1).getMsgFoundList().get(0));
  }

  private static String describe(MessageExt m, String id) {
    return String.join(" ", m.getTopic(), Scenario.body(m), m.getTags(), m.getKeys(),
        m.getUserProperty("region"), m.getMsgId().equals(id) ? "same id" : "new id");
  }
}
