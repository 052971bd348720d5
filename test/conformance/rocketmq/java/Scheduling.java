// Scenarios for messages that wait at the broker: delays, exact times and transactions.
import java.util.ArrayList;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageAccessor;
import org.apache.rocketmq.common.message.MessageExt;

class Scheduling {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "delay-levels", Scheduling::levels,
      "exact-times", Scheduling::exactTimes,
      "transactions", Scheduling::transactions,
      "check-back", Scheduling::checkBack);

  private static final int[] LEVEL_SECONDS =
      {1, 5, 10, 30, 60, 120, 180, 240, 300, 360, 420, 480, 540, 600, 1_200, 1_800, 3_600, 7_200};
  /** RocketMQ's timer wheel rounds a due time down to a whole second. */
  private static final int WHEEL_TICK_MS = 1_000;

  static void levels(Scenario s) throws Exception {
    s.createTopic(1);
    Inbox inbox = s.consume();
    var ids = new ArrayList<String>();
    for (int level = 1; level <= LEVEL_SECONDS.length; level++) {
      Message message = s.message("level " + level, "tag", "key");
      message.setDelayTimeLevel(level);
      message.putUserProperty("due", "" + dueIn(LEVEL_SECONDS[level - 1] * 1_000L));
      ids.add(s.producer.send(message).getMsgId());
    }
    var received = inbox.await(3);
    s.note("first", Scenario.sortedBodies(received.subList(0, 3)));
    s.note("early", received.stream().filter(m -> inbox.arrivalMs(m) < dueOf(m)).count());
    MessageExt m = received.get(0);
    s.note("kept", m.getTopic(), m.getTags(), m.getKeys(), ids.contains(m.getMsgId()));
  }

  static void exactTimes(Scenario s) throws Exception {
    s.createTopic(1);
    Inbox inbox = s.consume();
    long dueMs = dueIn(12_000);
    sendTimed(s, "in an hour", "TIMER_DELIVER_MS", dueIn(3_600_000), dueIn(3_600_000));
    sendTimed(s, "past", "TIMER_DELIVER_MS", dueIn(-60_000), 0);
    sendTimed(s, "at", "TIMER_DELIVER_MS", dueMs, dueMs);
    sendTimed(s, "after ms", "TIMER_DELAY_MS", 12_000, dueMs);
    sendTimed(s, "after s", "TIMER_DELAY_SEC", 12, dueMs);
    var received = inbox.await(4);
    s.note("received", Scenario.sortedBodies(received));
    s.note("early", received.stream()
        .filter(m -> inbox.arrivalMs(m) < dueOf(m) - WHEEL_TICK_MS).count());
  }

  private static void sendTimed(Scenario s, String body, String property, long value, long dueMs)
      throws Exception {
    Message message = s.message(body);
    MessageAccessor.putProperty(message, property, "" + value);
    message.putUserProperty("due", "" + dueMs);
    s.producer.send(message);
  }

  private static long dueIn(long delayMs) {
    return System.currentTimeMillis() + delayMs;
  }

  private static long dueOf(Message message) {
    return Long.parseLong(message.getUserProperty("due"));
  }

  static void transactions(Scenario s) throws Exception {
    s.createTopic(1);
    var producer = transactional(s, new ConcurrentSkipListSet<>());
    for (String body : new String[] {"rollback", "undecided", "commit"}) {
      var result = producer.sendMessageInTransaction(s.message(body, "tag", "key"), body);
      s.note(body, result.getSendStatus(), result.getLocalTransactionState());
    }
    Inbox inbox = s.consume();
    MessageExt m = inbox.await(1).get(0);
    s.note("kept", m.getTopic(), m.getTags(), m.getKeys(), m.getQueueOffset());
    s.send("end");
    s.note("received", inbox.bodiesUntil("end"));
  }

  static void checkBack(Scenario s) throws Exception {
    s.createTopic(1);
    Set<String> checked = new ConcurrentSkipListSet<>();
    var producer = transactional(s, checked);
    producer.sendMessageInTransaction(s.message("rollback", "tag", "key"), "undecided");
    producer.sendMessageInTransaction(s.message("commit", "tag", "key"), "undecided");
    Inbox inbox = s.consume();
    Wait.until("both checks", () -> checked.size() == 2);
    s.note("checked", checked);
    inbox.await(1);
    s.send("end");
    s.note("received", inbox.bodiesUntil("end"));
  }

  /** The argument decides the local transaction, and the body decides a check. */
  private static TransactionMQProducer transactional(Scenario s, Set<String> checked)
      throws Exception {
    var producer = s.broker.onNode(2, new TransactionMQProducer(s.group));
    producer.setSendMsgTimeout(Broker.TIMEOUT_MS);
    producer.setTransactionListener(new TransactionListener() {
      public LocalTransactionState executeLocalTransaction(Message message, Object decision) {
        return stateOf((String) decision);
      }

      public LocalTransactionState checkLocalTransaction(MessageExt m) {
        checked.add(String.join(" ", Scenario.body(m), m.getTopic(), m.getTags(), m.getKeys()));
        return stateOf(Scenario.body(m));
      }
    });
    producer.start();
    s.onClose(producer::shutdown);
    return producer;
  }

  private static LocalTransactionState stateOf(String decision) {
    return switch (decision) {
      case "commit" -> LocalTransactionState.COMMIT_MESSAGE;
      case "rollback" -> LocalTransactionState.ROLLBACK_MESSAGE;
      default -> LocalTransactionState.UNKNOW;
    };
  }
}
