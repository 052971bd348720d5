// Scenarios for the ways to send, and for what a message keeps on its way.
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.RequestCallback;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageClientExt;
import org.apache.rocketmq.common.message.MessageDecoder;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;

class Sending {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "first-send", Sending::firstSend,
      "send-modes", Sending::modes,
      "batch", Sending::batch,
      "queue-selector", Sending::selector,
      "message-fields", Sending::fields,
      "offset-id", Sending::offsetId,
      "compression", Sending::compression,
      "large-body", Sending::largeBody,
      "request-reply", Sending::requestReply,
      "unknown-request", Sending::unknownRequest);

  static void firstSend(Scenario s) throws Exception {
    s.note("route before", Scenario.outcome(() -> s.broker.admin.examineTopicRouteInfo(s.topic)));
    s.note("send", s.producer.send(s.message("first")).getSendStatus());
    for (String nameServer : s.broker.nameServers) {
      var request = RemotingCommand.createRequestCommand(105, null);
      request.addExtField("topic", s.topic);
      Wait.until("a route on " + nameServer, () -> s.broker.api().getRemotingClient()
          .invokeSync(nameServer, request, Broker.TIMEOUT_MS).getCode() == 0);
    }
    var queues = s.broker.admin.examineTopicRouteInfo(s.topic).getQueueDatas().get(0);
    s.note("queues", queues.getReadQueueNums(), queues.getWriteQueueNums());
    s.note("received", s.consume().bodiesUntil("first"));
  }

  static void modes(Scenario s) throws Exception {
    s.createTopic(1);
    SendResult sync = s.producer.send(s.message("sync"));
    s.note("sync", sync.getSendStatus(), sync.getQueueOffset());
    var async = new CompletableFuture<SendResult>();
    s.producer.send(s.message("async"), new SendCallback() {
      public void onSuccess(SendResult result) {
        async.complete(result);
      }

      public void onException(Throwable error) {
        async.completeExceptionally(error);
      }
    });
    SendResult result = async.get(Wait.LIMIT_MS, TimeUnit.MILLISECONDS);
    s.note("async", result.getSendStatus(), result.getQueueOffset());
    s.producer.sendOneway(s.message("one-way"));
    s.note("received", s.consume().bodiesUntil("one-way"));
  }

  static void batch(Scenario s) throws Exception {
    s.createTopic(1);
    s.send("single");
    var batch = new ArrayList<Message>();
    for (String body : List.of("a", "b", "c")) {
      batch.add(s.message(body, "tag-" + body, "key-" + body));
    }
    SendResult result = s.producer.send(batch);
    s.note("send", result.getSendStatus(), result.getQueueOffset());
    List<MessageExt> received = s.consume().await(4).subList(1, 4);
    for (MessageExt m : received) {
      s.note("received", m.getQueueOffset(), Scenario.body(m), m.getTags(), m.getKeys());
    }
    var ids = received.stream().map(MessageExt::getMsgId).toList();
    s.note("same ids", String.join(",", ids).equals(result.getMsgId()));
    var viewed = new ArrayList<MessageExt>();
    for (String id : result.getOffsetMsgId().split(",")) {
      viewed.add(s.producer.viewMessage(s.topic, id));
    }
    s.note("by id", Scenario.bodies(viewed));
  }

  static void selector(Scenario s) throws Exception {
    s.createTopic(3);
    for (int i = 0; i < 6; i++) {
      s.producer.send(s.message("m" + i), (queues, m, n) -> queues.get((int) n % queues.size()), i);
    }
    s.note("received", s.consume().await(6).stream()
        .map(m -> m.getQueueId() + "/" + m.getQueueOffset() + " " + Scenario.body(m))
        .sorted().toList());
  }

  static void fields(Scenario s) throws Exception {
    s.createTopic(1);
    byte[] body = new byte[256];
    for (int i = 0; i < body.length; i++) body[i] = (byte) i;
    var sent = new Message(s.topic, "订单", "k1 k2", -7, body, true);
    sent.putUserProperty("note", "<b>\"é\" \\ 😀</b>");
    sent.putUserProperty("区域", "a=b;c");
    long beforeMs = System.currentTimeMillis();
    SendResult result = s.producer.send(sent);
    long afterMs = System.currentTimeMillis();
    MessageExt m = s.consume().await(1).get(0);
    s.note("same body", Arrays.equals(body, m.getBody()));
    s.note("topic, tag, keys, flag", m.getTopic(), m.getTags(), m.getKeys(), m.getFlag());
    s.note("properties", m.getUserProperty("note"), m.getUserProperty("区域"));
    s.note("same id", m.getMsgId().equals(result.getMsgId()));
    s.note("born, then stored", beforeMs <= m.getBornTimestamp()
        && m.getBornTimestamp() <= m.getStoreTimestamp() && m.getStoreTimestamp() <= afterMs);
    s.note("hosts", m.getBornHostString(),
        ((InetSocketAddress) m.getStoreHost()).getAddress().getHostAddress());
    s.note("reconsumed", m.getReconsumeTimes());
  }

  /** The producer and the consumer use different nodes. */
  static void offsetId(Scenario s) throws Exception {
    s.createTopic(1);
    var sent = MessageDecoder.decodeMessageId(s.send("a").getOffsetMsgId());
    String id = ((MessageClientExt) s.consume().await(1).get(0)).getOffsetMsgId();
    var received = MessageDecoder.decodeMessageId(id);
    s.note("same offset", sent.getOffset() == received.getOffset());
    s.note("same address", sent.getAddress().equals(received.getAddress()));
    s.note("by id", Scenario.body(s.producer.viewMessage(s.topic, id)));
  }

  static void compression(Scenario s) throws Exception {
    s.createTopic(1);
    String text = "compressible ".repeat(10_000);
    for (String type : List.of("LZ4", "ZSTD", "ZLIB")) {
      var producer = s.broker.onNode(0, compressing(type, s.group + type));
      producer.setSendMsgTimeout(Broker.TIMEOUT_MS);
      producer.start();
      s.onClose(producer::shutdown);
      producer.send(s.message(text, type, ""));
    }
    for (MessageExt m : s.consume().await(3)) s.note(m.getTags(), Scenario.body(m).equals(text));
  }

  /** The setter of client 4.9 changes the flag, but not the compressor. */
  private static synchronized DefaultMQProducer compressing(String type, String group) {
    System.setProperty("rocketmq.message.compressType", type);
    return new DefaultMQProducer(group);
  }

  static void largeBody(Scenario s) throws Exception {
    s.createTopic(1);
    byte[] body = new byte[4_000_000];
    new Random(1).nextBytes(body);
    s.note("send", s.producer.send(new Message(s.topic, body)).getSendStatus());
    s.note("same body", Arrays.equals(body, s.consume().await(1).get(0).getBody()));
  }

  static void requestReply(Scenario s) throws Exception {
    s.createTopic(1);
    s.consume(1, consumer -> consumer.registerMessageListener(
        (MessageListenerConcurrently) (requests, context) -> {
          reply(s, requests.get(0));
          return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        }));
    var requester = s.isolated(new DefaultMQProducer(s.group));
    requester.start();
    s.onClose(requester::shutdown);
    s.note("sync", Scenario.body(requester.request(s.message("ping"), Wait.LIMIT_MS)));
    var async = new CompletableFuture<Message>();
    requester.request(s.message("pong"), new RequestCallback() {
      public void onSuccess(Message reply) {
        // The client also calls this with null when the request is sent.
        if (reply != null) async.complete(reply);
      }

      public void onException(Throwable error) {
        async.completeExceptionally(error);
      }
    }, Wait.LIMIT_MS);
    s.note("async", Scenario.body(async.get(Wait.LIMIT_MS, TimeUnit.MILLISECONDS)));
  }

  private static void reply(Scenario s, MessageExt request) {
    byte[] body = Scenario.body(request).toUpperCase().getBytes();
    String status = Scenario.outcome(
        () -> s.producer.send(MessageUtil.createReplyMessage(request, body)).getSendStatus());
    if (!status.equals("SEND_OK")) s.note("reply", status);
  }

  static void unknownRequest(Scenario s) throws Exception {
    var request = RemotingCommand.createRequestCommand(9_999, null);
    String master = s.broker.admin.examineTopicRouteInfo("TBW102").getBrokerDatas().get(0)
        .selectBrokerAddr();
    var client = s.broker.api().getRemotingClient();
    s.note("response", client.invokeSync(master, request, Broker.TIMEOUT_MS).getCode());
  }
}
