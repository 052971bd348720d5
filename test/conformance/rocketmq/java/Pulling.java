// Scenarios for consumers that pull: the lite pull consumer, and single pulls with filters.
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.MessageSelector;
import org.apache.rocketmq.client.consumer.PullResult;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

class Pulling {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "lite-pull", Pulling::subscribed,
      "lite-pull-seek", Pulling::assigned,
      "pull-statuses", Pulling::statuses,
      "sql-expressions", Pulling::expressions);

  private static final List<String> EXPRESSIONS = List.of(
      "n BETWEEN 1 AND 2",
      "n NOT BETWEEN 1 AND 2",
      "n >= 2 OR region = 'eu'",
      "region IN ('us', 'it''s')",
      "region IS NULL",
      "region <> 'eu'",
      "NOT (region = 'eu')",
      "price > 1.5 AND TAGS IS NOT NULL",
      "urgent = TRUE",
      "missing = 1");

  static void subscribed(Scenario s) throws Exception {
    s.createTopic(1);
    s.send("a", "b", "c");
    var consumer = litePuller(s);
    consumer.subscribe(s.topic, "*");
    consumer.start();
    s.note("polled", pollUntil(consumer, "c"));
    consumer.commitSync();
    consumer.shutdown();
    s.awaitCommitted(3);
  }

  static void assigned(Scenario s) throws Exception {
    s.createTopic(1);
    s.send("a", "b");
    long timeMs = Scenario.timeBetweenSends();
    s.send("c", "d");
    s.awaitEnd(0, 4);
    var consumer = litePuller(s);
    consumer.start();
    consumer.assign(consumer.fetchMessageQueues(s.topic));
    s.note("polled", pollUntil(consumer, "d"));
    consumer.seek(s.queue(0), consumer.offsetForTimestamp(s.queue(0), timeMs));
    s.note("from a time", pollUntil(consumer, "d"));
    consumer.seekToBegin(s.queue(0));
    s.note("from the start", pollUntil(consumer, "d"));
  }

  private static DefaultLitePullConsumer litePuller(Scenario s) {
    var consumer = s.isolated(new DefaultLitePullConsumer(s.group));
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setAutoCommit(false);
    consumer.setPullThreadNums(2);
    s.onClose(consumer::shutdown);
    return consumer;
  }

  private static List<String> pollUntil(DefaultLitePullConsumer consumer, String last)
      throws Exception {
    var polled = new ArrayList<MessageExt>();
    Wait.until("the message " + last, () -> {
      polled.addAll(consumer.poll(1_000));
      return Scenario.bodies(polled).contains(last);
    });
    return Scenario.bodies(polled);
  }

  static void statuses(Scenario s) throws Exception {
    s.createTopic(2);
    for (String tag : List.of("a", "b", "c")) s.producer.send(s.message(tag, tag, ""), s.queue(0));
    s.awaitEnd(0, 3);
    var consumer = s.puller();
    s.note("two", describe(consumer.pull(s.queue(0), "*", 0, 2)));
    // With a limit of one, only a filter at the broker gets as far as the third message.
    s.note("by tag", describe(consumer.pull(s.queue(0), "c", 0, 1)));
    s.note("no match", describe(consumer.pull(s.queue(0), "z", 0, 32)));
    s.note("at the end", describe(consumer.pull(s.queue(0), "*", 3, 32)));
    s.note("past the end", describe(consumer.pull(s.queue(0), "*", 9, 32)));
    s.note("empty queue", describe(consumer.pull(s.queue(1), "*", 0, 32)));
  }

  private static String describe(PullResult result) {
    return "%s %s, next %d of %d..%d".formatted(result.getPullStatus(),
        Scenario.bodies(result.getMsgFoundList()), result.getNextBeginOffset(),
        result.getMinOffset(), result.getMaxOffset());
  }

  static void expressions(Scenario s) throws Exception {
    s.createTopic(1);
    String[] regions = {"eu", "us", "it's", null};
    for (int n = 0; n < regions.length; n++) {
      Message message = s.message("" + n, n == 3 ? "" : "tag", "");
      message.putUserProperty("n", "" + n);
      message.putUserProperty("price", n + ".25");
      message.putUserProperty("urgent", "" + (n == 1));
      if (regions[n] != null) message.putUserProperty("region", regions[n]);
      s.producer.send(message);
    }
    s.awaitEnd(0, regions.length);
    var consumer = s.puller();
    // The client refuses SQL until a heartbeat has told it the broker's version.
    Wait.value("a heartbeat",
        () -> consumer.pull(s.queue(0), MessageSelector.bySql("n = 0"), 0, 1));
    for (String sql : EXPRESSIONS) {
      var result = consumer.pull(s.queue(0), MessageSelector.bySql(sql), 0, 32);
      s.note(sql, Scenario.bodies(result.getMsgFoundList()));
    }
  }
}
