// Ordered, delayed and transactional traffic with client 5, checked while the test kills nodes.
// Argument: the name servers. Commands, one per line, each echoed when it is done:
//   progress   waits until every kind of traffic has advanced
//   finish     stops sending, waits for what is due, and responds with counts and violations
import static java.nio.charset.StandardCharsets.UTF_8;

import com.alibaba.fastjson2.JSON;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.locks.LockSupport;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageDecoder;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.protocol.body.LockBatchRequestBody;

public class Kills implements TransactionListener {
  private interface Step {
    void run(int n) throws Exception;
  }

  private static final int QUEUES = 4;
  private static final int PAUSE_MS = 50;
  private static final int REQUEST_TIMEOUT_MS = 3_000;
  private static final int ID_SAMPLE_EVERY = 10;

  private final Broker broker;
  private final TransactionMQProducer producer;
  private final List<Thread> loops = new ArrayList<>();
  private volatile boolean isRunning = true;

  /** By kind of traffic. A body names its message. */
  private final Map<String, Set<String>> promised = new ConcurrentHashMap<>();
  private final Map<String, Set<String>> received = new ConcurrentHashMap<>();
  private final Map<String, Boolean> isCommitted = new ConcurrentHashMap<>();
  private final Map<String, String> bodyById = new ConcurrentHashMap<>();
  private final Set<String> violations = ConcurrentHashMap.newKeySet();
  /** By queue: the count of listeners at work, and the first number not consumed yet. */
  private final AtomicIntegerArray holders = new AtomicIntegerArray(QUEUES);
  private final AtomicIntegerArray nextNumbers = new AtomicIntegerArray(QUEUES);
  private final AtomicInteger checks = new AtomicInteger();
  private final AtomicInteger refusedLocks = new AtomicInteger();

  public static void main(String[] args) {
    try {
      var kills = new Kills(List.of(args[0].split(";")));
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String command = input.readLine(); command != null; command = input.readLine()) {
        Object result = command.equals("finish") ? kills.finish() : kills.awaitProgress();
        System.out.println(command + " " + JSON.toJSONString(result));
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
    Runtime.getRuntime().halt(1);
  }

  Kills(List<String> nameServers) throws Exception {
    broker = new Broker("kills", nameServers);
    for (String topic : List.of("ordered", "delayed", "transactional")) {
      broker.createTopic(topic, QUEUES);
      promised.put(topic, ConcurrentHashMap.newKeySet());
      received.put(topic, ConcurrentHashMap.newKeySet());
    }
    producer = failingOver("producer", new TransactionMQProducer("kills"));
    producer.setTransactionListener(this);
    producer.start();
    for (int i = 0; i < 3; i++) {
      var member = consumer("ordered", "member-" + i);
      member.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
        consumeInOrder(messages.get(0));
        return ConsumeOrderlyStatus.SUCCESS;
      });
      member.start();
    }
    for (String topic : List.of("delayed", "transactional")) {
      var consumer = consumer(topic, "reader");
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
        consume(messages.get(0));
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
      });
      consumer.start();
    }
    for (int id = 0; id < QUEUES; id++) {
      var queue = new MessageQueue("ordered", broker.brokerName, id);
      repeat(n -> sendInOrder(queue, n));
    }
    repeat(this::sendDelayed);
    repeat(this::sendInTransaction);
    Wait.until("the holder's locks", () -> lock("holder", 0) == QUEUES);
    repeat(this::contendForLocks);
  }

  private <T extends ClientConfig> T failingOver(String instance, T client) {
    client.setNamesrvAddr(String.join(";", broker.nameServers));
    client.setInstanceName(instance);
    client.setPollNameServerInterval(500);
    client.setHeartbeatBrokerInterval(2_000);
    return client;
  }

  private DefaultMQPushConsumer consumer(String topic, String instance) throws Exception {
    var consumer = failingOver(instance, new DefaultMQPushConsumer(topic));
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setConsumeThreadMin(2);
    consumer.setConsumeThreadMax(2);
    consumer.setPullTimeDelayMillsWhenException(300);
    consumer.subscribe(topic, "*");
    return consumer;
  }

  /** Runs the step with 0, 1, 2 and so on. A step that fails is repeated with its number. */
  private void repeat(Step step) {
    var loop = new Thread(() -> {
      for (int n = 0; isRunning; pause(PAUSE_MS)) {
        try {
          step.run(n);
          n++;
        } catch (Exception expectedDuringFailover) {
          pause(PAUSE_MS);
        }
      }
    });
    loops.add(loop);
    loop.start();
  }

  private void sendInOrder(MessageQueue queue, int n) throws Exception {
    String body = queue.getQueueId() + " " + n;
    SendResult result = acknowledged(producer.send(message("ordered", body), queue));
    promised.get("ordered").add(body);
    if (n % ID_SAMPLE_EVERY == 0) bodyById.put(result.getOffsetMsgId(), body);
  }

  /** A repeat may come at any time, but a message never comes before its predecessor. */
  private void consumeInOrder(MessageExt m) {
    int queue = m.getQueueId();
    if (holders.incrementAndGet(queue) > 1) violations.add("queue " + queue + " had two holders");
    int n = Integer.parseInt(body(m).split(" ")[1]);
    if (n > nextNumbers.get(queue)) violations.add("out of order: " + body(m));
    nextNumbers.accumulateAndGet(queue, n + 1, Math::max);
    received.get("ordered").add(body(m));
    // Gives a second holder time to overlap.
    pause(PAUSE_MS / 5);
    holders.decrementAndGet(queue);
  }

  private void sendDelayed(int n) throws Exception {
    long dueMs = System.currentTimeMillis() + (n % 2 == 0 ? 1_000 : n * 37 % 6_000);
    Message message = message("delayed", n + " " + dueMs);
    if (n % 2 == 0) message.setDelayTimeLevel(1);
    else message.setDeliverTimeMs(dueMs);
    acknowledged(producer.send(message));
    promised.get("delayed").add(body(message));
  }

  /** Every attempt is a new transaction, because a check may have rolled back the last one. */
  private void sendInTransaction(int n) throws Exception {
    producer.sendMessageInTransaction(message("transactional", n + " " + System.nanoTime()), n);
  }

  /** Half of the transactions commit, and half of each kind leave their decision to a check. */
  @Override
  public LocalTransactionState executeLocalTransaction(Message message, Object number) {
    int n = (int) number;
    var state = decide(body(message), n % 2 == 0);
    return n % 4 < 2 ? state : LocalTransactionState.UNKNOW;
  }

  @Override
  public LocalTransactionState checkLocalTransaction(MessageExt message) {
    checks.incrementAndGet();
    return decide(body(message), false);
  }

  /** The first decision stands. */
  private LocalTransactionState decide(String body, boolean wantsCommit) {
    if (!isCommitted.computeIfAbsent(body, key -> wantsCommit)) {
      return LocalTransactionState.ROLLBACK_MESSAGE;
    }
    promised.get("transactional").add(body);
    return LocalTransactionState.COMMIT_MESSAGE;
  }

  private void consume(MessageExt m) {
    String body = body(m);
    if (m.getTopic().equals("delayed")) {
      long earlyMs = Long.parseLong(body.split(" ")[1]) - System.currentTimeMillis();
      if (earlyMs > 0) violations.add(earlyMs + " ms early: " + body);
    } else if (!isCommitted.getOrDefault(body, false)) {
      violations.add("delivered without a commit: " + body);
    }
    received.get(m.getTopic()).add(body);
  }

  /** The holder renews seldom, so a lock that a failover lost would go to the rival. */
  private void contendForLocks(int n) throws Exception {
    int node = (int) (Math.random() * broker.nameServers.size());
    if (n % 50 == 0 && lock("holder", node) < QUEUES) violations.add("a renewal was refused");
    if (lock("rival", node) > 0) violations.add("a rival got a held lock");
    else refusedLocks.incrementAndGet();
    pause(2 * PAUSE_MS);
  }

  private int lock(String clientId, int node) throws Exception {
    var request = new LockBatchRequestBody();
    request.setConsumerGroup("locks");
    request.setClientId(clientId);
    for (int id = 0; id < QUEUES; id++) {
      request.getMqSet().add(new MessageQueue("ordered", broker.brokerName, id));
    }
    return broker.api().lockBatchMQ(broker.nameServers.get(node), request, REQUEST_TIMEOUT_MS)
        .size();
  }

  private Map<String, Integer> awaitProgress() throws Exception {
    var before = counts();
    for (String name : before.keySet()) {
      Wait.until("more of: " + name, () -> counts().get(name) > before.get(name));
    }
    return counts();
  }

  private Map<String, Integer> counts() {
    var counts = new TreeMap<String, Integer>();
    promised.forEach((topic, bodies) -> counts.put(topic + " promised", bodies.size()));
    received.forEach((topic, bodies) -> counts.put(topic + " received", bodies.size()));
    counts.put("locks refused", refusedLocks.get());
    return counts;
  }

  private Map<String, Object> finish() throws Exception {
    isRunning = false;
    for (Thread loop : loops) loop.join();
    for (String topic : promised.keySet()) {
      try {
        Wait.until(topic, () -> received.get(topic).containsAll(promised.get(topic)));
      } catch (IllegalStateException timeout) {
        promised.get(topic).stream().filter(body -> !received.get(topic).contains(body))
            .forEach(body -> violations.add("lost from " + topic + ": " + body));
      }
    }
    for (String node : broker.nameServers) {
      for (var sample : bodyById.entrySet()) {
        long offset = MessageDecoder.decodeMessageId(sample.getKey()).getOffset();
        String found = body(broker.api().viewMessage(node, "ordered", offset, Broker.TIMEOUT_MS));
        if (!found.equals(sample.getValue())) violations.add(sample + " resolved to " + found);
      }
    }
    var counts = counts();
    counts.put("rolled back", isCommitted.size() - promised.get("transactional").size());
    counts.put("checks", checks.get());
    counts.put("ids resolved", bodyById.size());
    return Map.of("counts", counts, "violations", violations.stream().sorted().limit(50).toList());
  }

  private static SendResult acknowledged(SendResult result) {
    if (result.getSendStatus() == SendStatus.SEND_OK) return result;
    throw new IllegalStateException(result.toString());
  }

  private static Message message(String topic, String body) {
    return new Message(topic, body.getBytes(UTF_8));
  }

  private static String body(Message message) {
    return new String(message.getBody(), UTF_8);
  }

  private static void pause(int ms) {
    LockSupport.parkNanos(ms * 1_000_000L);
  }
}
