// Scenarios for finding messages by key, id and time. viewMessage dials the address inside an id,
// so it only gets ids that the broker issued.
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.message.MessageExt;

class Querying {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "query-by-key", Querying::byKey,
      "query-by-id", Querying::byId,
      "query-by-time", Querying::byTime);

  static void byKey(Scenario s) throws Exception {
    s.createTopic(2);
    s.producer.send(s.message("a", "", "order-1 customer-1"), s.queue(0));
    s.producer.send(s.message("b", "", "order-2 customer-1"), s.queue(1));
    s.producer.send(s.message("c", "", "order-10"), s.queue(0));
    Wait.value("the index", () -> find(s, "order-10", 32, 0));
    s.note("one", find(s, "order-1", 32, 0));
    s.note("shared", find(s, "customer-1", 32, 0));
    s.note("limited", find(s, "customer-1", 1, 0).size());
    s.note("unknown", Scenario.outcome(() -> find(s, "order", 32, 0)));
    long futureMs = System.currentTimeMillis() + 3_600_000;
    s.note("out of range", Scenario.outcome(() -> find(s, "order-1", 32, futureMs)));
  }

  private static List<String> find(Scenario s, String key, int limit, long fromMs)
      throws Exception {
    return Scenario.sortedBodies(
        s.producer.queryMessage(s.topic, key, limit, fromMs, Long.MAX_VALUE).getMessageList());
  }

  static void byId(Scenario s) throws Exception {
    s.createTopic(2);
    s.producer.send(s.message("a"), s.queue(1));
    SendResult sent = s.producer.send(s.message("b", "tag", "key"), s.queue(1));
    s.note("broker's id", describe(s.producer.viewMessage(s.topic, sent.getOffsetMsgId())));
    s.note("client's id", describe(Wait.value("the index", () ->
        s.producer.getDefaultMQProducerImpl().queryMessageByUniqKey(s.topic, sent.getMsgId()))));
  }

  private static String describe(MessageExt m) {
    return "%s %d/%d %s %s %s".formatted(
        m.getTopic(), m.getQueueId(), m.getQueueOffset(), Scenario.body(m), m.getTags(),
        m.getKeys());
  }

  static void byTime(Scenario s) throws Exception {
    s.createTopic(2);
    long startMs = Scenario.timeBetweenSends();
    s.send("a", "b");
    long middleMs = Scenario.timeBetweenSends();
    s.send("c");
    long endMs = Scenario.timeBetweenSends();
    s.awaitEnd(0, 3);
    var queue = s.queue(0);
    s.note("range", s.producer.minOffset(queue), s.producer.maxOffset(queue));
    s.note("before, between, after", s.producer.searchOffset(queue, startMs),
        s.producer.searchOffset(queue, middleMs), s.producer.searchOffset(queue, endMs));
    s.note("empty queue", s.producer.searchOffset(s.queue(1), middleMs));
    long earliestMs = s.producer.earliestMsgStoreTime(queue);
    s.note("earliest store time", startMs < earliestMs && earliestMs < middleMs);
  }
}
