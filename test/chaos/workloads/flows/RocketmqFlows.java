// RocketMQ clients. The arguments are the nodes' addresses. Node N has its own queue of each topic.
//   rocketmq-ordered-N     sends through node N, to a group with an orderly consumer on each node
//   rocketmq-scheduled-N   delayed sends through node N
//   rocketmq-half          transactional sends through any node
//   rocketmq-locks-N       competes for two queue locks through node N
//   rocketmq-lookups-N     finds earlier messages by id through node N
// Besides the lines of Flows.java, it prints:
//   granted TIME LOCK CLIENT REQUEST_TIME
//   releasing TIME LOCK CLIENT
//   succeeded TIME OPERATION START_TIME
//   mismatch TIME TEXT
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.impl.MQClientAPIImpl;
import org.apache.rocketmq.client.impl.MQClientManager;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.*;
import org.apache.rocketmq.remoting.protocol.body.LockBatchRequestBody;
import org.apache.rocketmq.remoting.protocol.body.UnlockBatchRequestBody;

public final class RocketmqFlows implements TransactionListener {
  private static final String ORDERED = "rocketmq-ordered";
  private static final String SCHEDULED = "rocketmq-scheduled";
  private static final String HALF = "rocketmq-half";
  private static final int TIMEOUT_MS = 5_000;
  private static final int DELAY_MS = 1_500;

  private final String[] nodes;
  private final AtomicInteger deliveries = new AtomicInteger();
  private final Map<String, Boolean> isCommitted = new ConcurrentHashMap<>();
  /** Message ids that the broker has issued, with their bodies. */
  private final List<Map.Entry<String, String>> ids = new CopyOnWriteArrayList<>();

  public static void main(String[] nodes) {
    Flows.main(() -> new RocketmqFlows(nodes).start());
  }

  private RocketmqFlows(String[] nodes) {
    this.nodes = nodes;
  }

  private void start() throws Exception {
    startTransactions();
    for (String topic : List.of(SCHEDULED, HALF)) {
      var consumer = consumer(0, topic);
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
        for (var message : messages) received(message, message.getQueueOffset());
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
      });
      consumer.start();
    }
    for (int node = 1; node <= nodes.length; node++) startNode(node);
  }

  /** The clients of one node share an instance. Those of node 0 use all name servers. */
  private <T extends ClientConfig> T onNode(int node, T client) {
    client.setNamesrvAddr(node == 0 ? String.join(";", nodes) : nodes[node - 1]);
    client.setInstanceName("node-" + node);
    client.setPollNameServerInterval(1_000);
    client.setHeartbeatBrokerInterval(2_000);
    client.setMqClientApiTimeout(2 * TIMEOUT_MS);
    return client;
  }

  private DefaultMQPushConsumer consumer(int node, String topic) throws Exception {
    var consumer = onNode(node, new DefaultMQPushConsumer(topic));
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setConsumeThreadMin(1);
    consumer.setConsumeThreadMax(1);
    consumer.setPullTimeDelayMillsWhenException(300);
    consumer.subscribe(topic, "*");
    return consumer;
  }

  private void startNode(int node) throws Exception {
    var producer = onNode(node, new DefaultMQProducer("chaos"));
    producer.setSendMsgTimeout(TIMEOUT_MS);
    producer.start();
    String broker = producer.fetchPublishMessageQueues(ORDERED).get(0).getBrokerName();
    for (String topic : List.of(ORDERED, SCHEDULED)) {
      String flow = topic + "-" + node;
      var queue = new MessageQueue(topic, broker, node - 1);
      Flows.keepSending(flow, number -> send(producer, queue, flow, number));
    }
    startOrderlyConsumer(node);
    var api = MQClientManager.getInstance().getOrCreateMQClientInstance(producer)
        .getMQClientAPIImpl();
    new Contender(api, node, broker).start();
    Flows.repeat("rocketmq-lookups-" + node, () -> lookUp(api, node));
  }

  private void send(DefaultMQProducer producer, MessageQueue queue, String flow, int number)
      throws Exception {
    var message = new Message(queue.getTopic(), (flow + " " + number).getBytes(UTF_8));
    long dueMs = queue.getTopic().equals(SCHEDULED) ? System.currentTimeMillis() + DELAY_MS : 0;
    if (dueMs > 0) message.setDeliverTimeMs(dueMs);
    Flows.print("sent", flow, number, dueMs);
    SendResult result = producer.send(message, queue);
    if (result.getSendStatus() != SendStatus.SEND_OK) throw new Exception(result.toString());
    Flows.print("confirmed", flow, number);
    if (dueMs == 0) ids.add(Map.entry(result.getOffsetMsgId(), body(message)));
  }

  /** A listener may run only under its queue's lock. It takes time, so that a rival overlaps. */
  private void startOrderlyConsumer(int node) throws Exception {
    var consumer = consumer(node, ORDERED);
    consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      String lock = "listener-" + context.getMessageQueue().getQueueId();
      Flows.print("granted", lock, node, System.currentTimeMillis());
      for (var message : messages) received(message, deliveries.getAndIncrement());
      Flows.pause(10);
      Flows.print("releasing", lock, node);
      return ConsumeOrderlyStatus.SUCCESS;
    });
    consumer.start();
    Flows.repeat(ORDERED, () -> {
      Flows.awaitConsumers(true);
      consumer.suspend();
      Flows.awaitConsumers(false);
      consumer.resume();
    });
  }

  private void lookUp(MQClientAPIImpl api, int node) throws Exception {
    Flows.pause(1_000);
    if (ids.isEmpty()) return;
    long startMs = System.currentTimeMillis();
    var sample = ids.get(Flows.random(ids.size()));
    long offset = MessageDecoder.decodeMessageId(sample.getKey()).getOffset();
    String found = body(api.viewMessage(nodes[node - 1], ORDERED, offset, TIMEOUT_MS));
    if (!found.equals(sample.getValue())) Flows.print("mismatch", sample, "is", found);
    Flows.print("succeeded", "rocketmq-lookups-" + node, startMs);
  }

  private void startTransactions() throws Exception {
    var producer = onNode(0, new TransactionMQProducer("chaos-half"));
    producer.setTransactionListener(this);
    producer.setSendMsgTimeout(TIMEOUT_MS);
    // A retry would be a second half message.
    producer.setRetryTimesWhenSendFailed(0);
    producer.start();
    Flows.keepSending(HALF, number -> {
      var message = new Message(HALF, (HALF + " " + number).getBytes(UTF_8));
      message.putUserProperty(MessageConst.PROPERTY_CHECK_IMMUNITY_TIME_IN_SECONDS, "2");
      Flows.print("sent", HALF, number, 0);
      producer.sendMessageInTransaction(message, null);
    });
  }

  /** Some transactions leave their decision to a check. */
  @Override
  public LocalTransactionState executeLocalTransaction(Message message, Object unused) {
    var state = decide(message, Flows.random(3) > 0);
    return Flows.random(3) > 0 ? state : LocalTransactionState.UNKNOW;
  }

  @Override
  public LocalTransactionState checkLocalTransaction(MessageExt message) {
    return decide(message, false);
  }

  /** The first decision stands. */
  private LocalTransactionState decide(Message message, boolean wantsCommit) {
    boolean isCommit = isCommitted.computeIfAbsent(body(message), body -> {
      Flows.print(wantsCommit ? "confirmed" : "aborted", body);
      return wantsCommit;
    });
    return isCommit ? LocalTransactionState.COMMIT_MESSAGE : LocalTransactionState.ROLLBACK_MESSAGE;
  }

  /** A body is `FLOW NUMBER`. */
  private static void received(MessageExt message, long position) {
    Flows.print("received", body(message), 0, position);
  }

  private static String body(Message message) {
    return new String(message.getBody(), UTF_8);
  }

  /** Queue 0 changes hands all the time. Queue 1 stays with its first holder through all faults. */
  private final class Contender {
    private final MQClientAPIImpl api;
    private final int node;
    private final String broker;
    /** An unlock that timed out may take effect later, so the next tenure uses a new client id. */
    private int failedUnlocks;

    Contender(MQClientAPIImpl api, int node, String broker) {
      this.api = api;
      this.node = node;
      this.broker = broker;
    }

    void start() {
      String name = "rocketmq-locks-" + node;
      Flows.repeat(name, () -> {
        Flows.pause(Flows.random(800));
        long startMs = System.currentTimeMillis();
        lock(1, "keeper-" + node);
        String client = "client-" + node + "-" + failedUnlocks;
        if (!lock(0, client)) return;
        Flows.print("succeeded", name, startMs);
        Flows.pause(Flows.random(200));
        Flows.print("releasing", "queue-0", client);
        while (!unlock(client)) failedUnlocks++;
        // The lock has no queue of waiters, so on a slow cluster a rival could starve.
        Flows.pause((int) Math.min(3 * (System.currentTimeMillis() - startMs), 2 * TIMEOUT_MS));
      });
    }

    private boolean lock(int queue, String client) throws Exception {
      var request = new LockBatchRequestBody();
      request.setConsumerGroup("locks");
      request.setClientId(client);
      request.getMqSet().add(new MessageQueue(ORDERED, broker, queue));
      long startMs = System.currentTimeMillis();
      boolean isGranted = !api.lockBatchMQ(nodes[node - 1], request, TIMEOUT_MS).isEmpty();
      if (isGranted) Flows.print("granted", "queue-" + queue, client, startMs);
      return isGranted;
    }

    private boolean unlock(String client) {
      var request = new UnlockBatchRequestBody();
      request.setConsumerGroup("locks");
      request.setClientId(client);
      request.getMqSet().add(new MessageQueue(ORDERED, broker, 0));
      try {
        api.unlockBatchMQ(nodes[node - 1], request, TIMEOUT_MS, false);
        return true;
      } catch (Exception error) {
        Flows.print("error", "rocketmq-locks-" + node, error);
        Flows.pause(200);
        return false;
      }
    }
  }
}
