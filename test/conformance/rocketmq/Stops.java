// Every kind of send, and consumers, with default client settings while the test stops nodes.
// Argument: the name servers. Commands, one per line, each echoed when it is done:
//   progress   waits until every kind of traffic has advanced
//   finish     stops sending, waits for the messages, and responds with counts and violations
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.protocol.RemotingSerializable;

public class Stops implements TransactionListener {
  private interface Send {
    void run(Message message) throws Exception;
  }

  private static final List<String> KINDS = List.of("sync", "async", "ordered", "transactional");
  private static final int PAUSE_MS = 100;

  private final String nameServers;
  private final TransactionMQProducer producer;
  private final List<Thread> loops = new ArrayList<>();
  /** By kind of traffic, which is also the topic. */
  private final Map<String, Set<Integer>> sent = new ConcurrentHashMap<>();
  private final Map<String, Set<Integer>> received = new ConcurrentHashMap<>();
  private final Set<String> violations = ConcurrentHashMap.newKeySet();
  private volatile boolean isRunning = true;

  public static void main(String[] args) {
    try {
      var stops = new Stops(args[0]);
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String command = input.readLine(); command != null; command = input.readLine()) {
        Object result = command.equals("finish") ? stops.finish() : stops.awaitProgress();
        System.out.println(command + " " + RemotingSerializable.toJson(result, false));
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
    Runtime.getRuntime().halt(1);
  }

  Stops(String nameServers) throws Exception {
    this.nameServers = nameServers;
    producer = connected("producer", new TransactionMQProducer("stops"));
    producer.setTransactionListener(this);
    producer.start();
    for (String kind : KINDS) {
      sent.put(kind, ConcurrentHashMap.newKeySet());
      received.put(kind, ConcurrentHashMap.newKeySet());
      // The first send creates the topic, and the first transaction its coordinator.
      Wait.value("the topic " + kind, () -> producer.send(message(kind, 0)));
      consume(kind);
    }
    Wait.value("a transaction", () -> producer.sendMessageInTransaction(message("sync", 0), null));
    repeat("sync", producer::send);
    repeat("async", this::sendAsync);
    repeat("ordered", message -> producer.send(message, new SelectMessageQueueByHash(), "key"));
    repeat("transactional", message -> producer.sendMessageInTransaction(message, null));
  }

  private <T extends ClientConfig> T connected(String instance, T client) {
    client.setNamesrvAddr(nameServers);
    client.setInstanceName(instance);
    client.setClientIP("127.0.0.1");
    return client;
  }

  private static Message message(String topic, int n) {
    return new Message(topic, String.valueOf(n).getBytes(UTF_8));
  }

  private void consume(String kind) throws Exception {
    var consumer = connected("consumer", new DefaultMQPushConsumer("g-" + kind));
    consumer.subscribe(kind, "*");
    if (kind.equals("ordered")) {
      consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
        int n = note(messages.get(0));
        boolean isEarly = sent.get(kind).contains(n - 1) && !received.get(kind).contains(n - 1);
        if (isEarly) violations.add("ordered message " + n + " came early");
        return ConsumeOrderlyStatus.SUCCESS;
      });
    } else {
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
        note(messages.get(0));
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
      });
    }
    consumer.start();
  }

  private int note(MessageExt message) {
    int n = Integer.parseInt(new String(message.getBody(), UTF_8));
    received.get(message.getTopic()).add(n);
    return n;
  }

  private void sendAsync(Message message) throws Exception {
    var done = new CompletableFuture<SendResult>();
    producer.send(message, new SendCallback() {
      public void onSuccess(SendResult result) {
        done.complete(result);
      }

      public void onException(Throwable error) {
        done.completeExceptionally(error);
      }
    });
    done.get();
  }

  private void repeat(String kind, Send send) {
    var loop = new Thread(() -> {
      for (int n = 1; isRunning; n++) {
        try {
          Thread.sleep(PAUSE_MS);
          send.run(message(kind, n));
          sent.get(kind).add(n);
        } catch (Exception error) {
          if (violations.size() < 10) violations.add(Instant.now() + " " + kind + ": " + error);
        }
      }
    });
    loops.add(loop);
    loop.start();
  }

  private Map<String, Integer> counts() {
    var counts = new HashMap<String, Integer>();
    for (String kind : KINDS) counts.put(kind, received.get(kind).size());
    return counts;
  }

  private Map<String, Integer> awaitProgress() throws Exception {
    var before = counts();
    for (String kind : KINDS) {
      Wait.until(kind + " messages", () -> received.get(kind).size() > before.get(kind) + 3);
    }
    return counts();
  }

  private Map<String, Object> finish() throws Exception {
    isRunning = false;
    for (Thread loop : loops) loop.join();
    for (String kind : KINDS) {
      Wait.until("all " + kind + " messages", () -> received.get(kind).containsAll(sent.get(kind)));
    }
    return Map.of("counts", counts(), "violations", new ArrayList<>(violations));
  }

  public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
    return LocalTransactionState.COMMIT_MESSAGE;
  }

  public LocalTransactionState checkLocalTransaction(MessageExt message) {
    return LocalTransactionState.COMMIT_MESSAGE;
  }
}
