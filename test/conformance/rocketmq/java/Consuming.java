// Scenarios for push consumers: groups, start positions, order and filters.
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.client.consumer.MessageSelector;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.common.UtilAll;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

class Consuming {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "clustering", Consuming::clustering,
      "broadcasting", Consuming::broadcasting,
      "resume", Consuming::resume,
      "from-last", Consuming::fromLast,
      "from-timestamp", Consuming::fromTimestamp,
      "orderly", Consuming::orderly,
      "queue-locks", Consuming::locks,
      "push-by-tag", Consuming::byTag,
      "push-by-sql", Consuming::bySql,
      "invalid-sql", Consuming::invalidSql);

  static void clustering(Scenario s) throws Exception {
    s.createTopic(4);
    Inbox first = s.consume(1, consumer -> {});
    Inbox second = s.consume(2, s::isolated);
    awaitHalves(s, first, second);
    for (int id = 0; id < 4; id++) s.producer.send(s.message("a" + id), s.queue(id));
    s.note("first", Scenario.sortedBodies(first.await(2)));
    s.note("second", Scenario.sortedBodies(second.await(2)));
    second.consumer.shutdown();
    for (int id = 0; id < 4; id++) s.producer.send(s.message("b" + id), s.queue(id));
    for (int id = 0; id < 4; id++) first.bodiesUntil("b" + id);
    s.note("queues after the second left", s.queuesOf(first));
  }

  private static void awaitHalves(Scenario s, Inbox first, Inbox second) throws Exception {
    Wait.until("two queues for each member", () ->
        s.queuesOf(first).equals(List.of(0, 1)) && s.queuesOf(second).equals(List.of(2, 3)));
  }

  static void broadcasting(Scenario s) throws Exception {
    s.createTopic(2);
    // The enum's package differs between the clients.
    Scenario.Setup broadcast = consumer -> consumer.setMessageModel(
        Enum.valueOf(consumer.getMessageModel().getDeclaringClass(), "BROADCASTING"));
    var members = List.of(s.consume(1, broadcast), s.consume(2, broadcast));
    for (int id = 0; id < 2; id++) s.producer.send(s.message("m" + id), s.queue(id));
    for (Inbox member : members) s.note("received", Scenario.sortedBodies(member.await(2)));
  }

  static void resume(Scenario s) throws Exception {
    s.createTopic(1);
    s.send("a", "b");
    Inbox first = s.consume(2, s::isolated);
    s.note("before", first.bodiesUntil("b"));
    first.consumer.shutdown();
    s.awaitCommitted(2);
    s.send("c");
    s.note("after", s.consume().bodiesUntil("c"));
  }

  /** A queue that still has its first message is read from the start. */
  static void fromLast(Scenario s) throws Exception {
    s.createTopic(1);
    s.send("earlier");
    Inbox inbox = s.consume(1,
        consumer -> consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_LAST_OFFSET));
    Wait.until("the queue", () -> !s.queuesOf(inbox).isEmpty());
    s.send("later");
    s.note("received", inbox.bodiesUntil("later"));
  }

  /** The same rule overrides a start time. */
  static void fromTimestamp(Scenario s) throws Exception {
    s.createTopic(1);
    s.send("earlier");
    // The client's setting has whole seconds.
    Thread.sleep(1_010);
    String time = UtilAll.timeMillisToHumanString3(System.currentTimeMillis());
    s.send("later");
    s.awaitEnd(0, 2);
    s.note("received", s.consume(1, consumer -> {
      consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_TIMESTAMP);
      consumer.setConsumeTimestamp(time);
    }).bodiesUntil("later"));
  }

  static void orderly(Scenario s) throws Exception {
    s.createTopic(4);
    var seen = new ConcurrentSkipListMap<Integer, List<String>>();
    MessageListenerOrderly listener = (messages, context) -> {
      MessageExt m = messages.get(0);
      seen.computeIfAbsent(m.getQueueId(), id -> new CopyOnWriteArrayList<>())
          .add(Scenario.body(m));
      boolean isRefused = Scenario.body(m).equals("b") && m.getReconsumeTimes() == 0;
      return isRefused
          ? ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT : ConsumeOrderlyStatus.SUCCESS;
    };
    Scenario.Setup setup = consumer -> consumer.registerMessageListener(listener);
    awaitHalves(s, s.consume(1, setup), s.consume(2, setup));
    for (String body : List.of("a", "b", "c")) {
      for (int id = 0; id < 4; id++) s.producer.send(s.message(body), s.queue(id));
    }
    Wait.until("the last message of each queue",
        () -> seen.values().stream().filter(bodies -> bodies.contains("c")).count() == 4);
    seen.forEach((id, bodies) -> s.note("queue " + id, bodies));
  }

  /** Concurrent consumers never lock by themselves. */
  static void locks(Scenario s) throws Exception {
    s.createTopic(2);
    var first = s.consume(1, c -> {}).consumer.getDefaultMQPushConsumerImpl().getRebalanceImpl();
    var second = s.consume(2, c -> {}).consumer.getDefaultMQPushConsumerImpl().getRebalanceImpl();
    Wait.until("the first lock", () -> first.lock(s.queue(0)));
    s.note("renew", first.lock(s.queue(0)));
    s.note("held by another", second.lock(s.queue(0)));
    s.note("another queue", second.lock(s.queue(1)));
    second.unlock(s.queue(0), false);
    s.note("after an unlock by another", second.lock(s.queue(0)));
    first.unlock(s.queue(0), false);
    s.note("after an unlock by the holder", second.lock(s.queue(0)));
  }

  static void byTag(Scenario s) throws Exception {
    s.createTopic(1);
    // "Aa" and "BB" have the same hash code.
    for (String tag : List.of("Aa", "BB", "", "b", "c")) {
      s.producer.send(s.message(tag + ".", tag, ""));
    }
    Inbox inbox = s.consume(1, consumer -> consumer.subscribe(s.topic, "Aa || c"));
    s.note("received", inbox.bodiesUntil("c."));
  }

  static void bySql(Scenario s) throws Exception {
    s.createTopic(1);
    for (int n = 0; n < 6; n++) {
      Message message = s.message("m" + n, n % 2 == 0 ? "even" : "odd", "");
      message.putUserProperty("n", "" + n);
      s.producer.send(message);
    }
    var selector = MessageSelector.bySql("TAGS = 'odd' AND n > 1");
    s.note("received",
        s.consume(1, consumer -> consumer.subscribe(s.topic, selector)).bodiesUntil("m5"));
  }

  static void invalidSql(Scenario s) throws Exception {
    s.createTopic(1);
    s.note("start", Scenario.outcome(() -> s.consume(2,
        consumer -> s.isolated(consumer).subscribe(s.topic, MessageSelector.bySql("n >")))));
  }
}
