// Scenarios for mqadmin. They note the columns of its output that do not vary between runs.
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.MQVersion;

class Administering {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "mqadmin-cluster", Administering::cluster,
      "mqadmin-topics", Administering::topics,
      "mqadmin-groups", Administering::groups,
      "mqadmin-reset-online", Administering::resetOnline,
      "mqadmin-reset-offline", Administering::resetOffline,
      "mqadmin-queries", Administering::queries);

  private static final String VERSION = MQVersion.getVersionDesc(MQVersion.CURRENT_VERSION);
  private static final String MESSAGE_FIELDS = "(Topic|Tags|Keys|Queue ID|Queue Offset):.*";

  static void cluster(Scenario s) throws Exception {
    var rows = columns(Mqadmin.run(s, "clusterList"), "DefaultCluster .*", 1, 2);
    s.note("clusterList", rows.stream().map(row -> row.replaceAll("[1-9]$", "slave")).toList());
  }

  static void topics(Scenario s) throws Exception {
    var created = Mqadmin.run(s, "updateTopic -c DefaultCluster -t TOPIC -r 2 -w 2");
    s.note("updateTopic", columns(created, "create topic .*", 0, 1, 4));
    Wait.value("a route", () -> s.broker.admin.examineTopicRouteInfo(s.topic));
    s.note("topicList", Mqadmin.run(s, "topicList").contains(s.topic));
    s.send("a", "b");
    s.awaitEnd(0, 2);
    s.note("topicStatus", columns(Mqadmin.run(s, "topicStatus -t TOPIC"), "BROKER .*", 1, 2, 3));
    Mqadmin.run(s, "updateTopic -c DefaultCluster -t TOPIC -r 3 -w 3");
    Wait.until("a third queue", () -> s.broker.admin.examineTopicRouteInfo(s.topic)
        .getQueueDatas().get(0).getReadQueueNums() == 3);
    var route = Mqadmin.run(s, "topicRoute -t TOPIC").stream().map(line -> line.replace(",", ""));
    s.note("topicRoute", route.filter(line -> line.matches("\"(cluster|perm|\\w+Nums)\".*"))
        .sorted().toList());
    s.note("deleteTopic", Mqadmin.run(s, "deleteTopic -c DefaultCluster -t TOPIC"));
    Wait.until("the route to go", () ->
        Scenario.outcome(() -> s.broker.admin.examineTopicRouteInfo(s.topic)).equals("error 17"));
  }

  static void groups(Scenario s) throws Exception {
    s.createTopic(1);
    for (String body : List.of("a", "b")) s.producer.send(s.message(body, "tag", ""));
    Inbox inbox = s.consume(2, consumer -> s.isolated(consumer).subscribe(s.topic, "tag"));
    inbox.await(2);
    awaitRetryRoute(s);
    var connection = Mqadmin.run(s, "consumerConnection -g GROUP");
    s.note("clients", columns(connection, ".*127.0.0.1@.* JAVA .*").size());
    s.note("subscription", connection.stream()
        .anyMatch(line -> line.matches(".*\\b" + s.topic + " (SubExpression: )?tag")));
    s.note("settings", columns(connection, "(ConsumeType|MessageModel|ConsumeFromWhere).*", 1));
    inbox.consumer.shutdown();
    s.awaitCommitted(2);
    s.send("c");
    s.awaitEnd(0, 3);
    var progress = Mqadmin.run(s, "consumerProgress -g GROUP");
    s.note("consumerProgress", columns(progress, s.topic + " .*", 2, 3, 4, 5));
    s.note("offline",
        Scenario.outcome(() -> s.broker.admin.examineConsumerConnectionInfo(s.group)));
  }

  static void resetOnline(Scenario s) throws Exception {
    long timeMs = sendAroundTime(s);
    // A reset may block the client's instance for ten seconds.
    Inbox inbox = s.consume(2, s::isolated);
    inbox.await(3);
    reset(s, timeMs);
    s.note("received", Scenario.bodies(inbox.await(5)));
  }

  static void resetOffline(Scenario s) throws Exception {
    long timeMs = sendAroundTime(s);
    Inbox inbox = s.consume(2, s::isolated);
    inbox.await(3);
    inbox.consumer.shutdown();
    s.awaitCommitted(3);
    reset(s, timeMs);
    s.awaitCommitted(1);
    s.note("received", s.consume().bodiesUntil("c"));
  }

  private static long sendAroundTime(Scenario s) throws Exception {
    s.createTopic(1);
    s.send("a");
    long timeMs = Scenario.timeBetweenSends();
    s.send("b", "c");
    return timeMs;
  }

  private static void reset(Scenario s, long timeMs) throws Exception {
    var output = Mqadmin.run(s, "resetOffsetByTime -g GROUP -t TOPIC -s " + timeMs);
    s.note("resetOffsetByTime", columns(output, "BROKER .*", 1, 2));
  }

  private static void awaitRetryRoute(Scenario s) throws Exception {
    Wait.value("a retry route", () -> s.broker.admin.examineTopicRouteInfo("%RETRY%" + s.group));
  }

  static void queries(Scenario s) throws Exception {
    s.createTopic(1);
    s.send("a");
    SendResult sent = s.producer.send(s.message("b", "tag", "key"));
    Wait.value("the index", () -> s.producer.queryMessage(s.topic, "key", 1, 0, Long.MAX_VALUE));
    var byKey = Mqadmin.run(s, "queryMsgByKey -t TOPIC -k key");
    s.note("queryMsgByKey", columns(byKey, sent.getMsgId() + " .*", 1, 2));
    String topic = VERSION.startsWith("V4") ? "" : " -t TOPIC";
    noteMessage(s, "queryMsgById", "-i " + sent.getOffsetMsgId() + topic);
    noteMessage(s, "queryMsgByOffset", "-t TOPIC -b BROKER -i 0 -o 1");
    noteMessage(s, "queryMsgByUniqueKey", "-t TOPIC -i " + sent.getMsgId());
  }

  private static void noteMessage(Scenario s, String command, String options) throws Exception {
    var lines = Mqadmin.run(s, command + " " + options);
    s.note(command, lines.stream().filter(line -> line.matches(MESSAGE_FIELDS))
        .map(line -> line.split(": ")[1]).collect(Collectors.joining(" ")));
  }

  /** Some words of each line that matches. */
  private static List<String> columns(List<String> lines, String pattern, int... indexes) {
    return lines.stream().filter(line -> line.matches(pattern))
        .map(line -> Arrays.stream(indexes).mapToObj(index -> line.split(" ")[index])
            .collect(Collectors.joining(" ")))
        .toList();
  }
}
