// Collects what a push consumer receives.
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyContext;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.common.message.MessageExt;

class Inbox implements MessageListenerConcurrently {
  DefaultMQPushConsumer consumer;
  private final List<MessageExt> messages = new ArrayList<>();
  private final Map<MessageExt, Long> arrivals = new IdentityHashMap<>();

  @Override
  public synchronized ConsumeConcurrentlyStatus consumeMessage(
      List<MessageExt> batch, ConsumeConcurrentlyContext context) {
    messages.addAll(batch);
    for (MessageExt message : batch) arrivals.put(message, System.currentTimeMillis());
    return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
  }

  synchronized List<MessageExt> all() {
    return List.copyOf(messages);
  }

  synchronized long arrivalMs(MessageExt message) {
    return arrivals.get(message);
  }

  /** Returns all messages once there are at least `count`. */
  List<MessageExt> await(int count) throws Exception {
    Wait.until(count + " messages", () -> all().size() >= count);
    return all();
  }

  /** Returns all bodies once `last` is among them. */
  List<String> bodiesUntil(String last) throws Exception {
    Wait.until("the message " + last, () -> Scenario.bodies(all()).contains(last));
    return Scenario.bodies(all());
  }
}
