// Synchronous senders and one push consumer on a new topic.
// Arguments: topic, queues, sending threads, body bytes. Commands, one per line:
//   start   starts sending
//   count   only reports
//   stop    stops sending, and waits until the consumer has caught up
// Each response is the command, then the messages acknowledged, consumed and failed so far.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.LongAdder;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

public class RocketmqLoad {
  private static final int WAIT_MS = 60_000;
  private static final int POLL_MS = 20;
  private static final int READ_WRITE = 6;

  private static final LongAdder acknowledged = new LongAdder();
  private static final LongAdder consumed = new LongAdder();
  private static final LongAdder failed = new LongAdder();
  private static final DefaultMQProducer producer = new DefaultMQProducer("bench");
  private static final List<Thread> senders = new ArrayList<>();
  private static volatile boolean isSending;

  public static void main(String[] args) {
    try {
      serve(args[0], Integer.parseInt(args[1]), Integer.parseInt(args[2]),
          Integer.parseInt(args[3]));
    } catch (Exception error) {
      error.printStackTrace();
    }
    Runtime.getRuntime().halt(1);
  }

  private static void serve(String topic, int queues, int threads, int bytes) throws Exception {
    createTopic(topic, queues);
    producer.setSendMsgTimeout(WAIT_MS);
    producer.setRetryTimesWhenSendFailed(0);
    producer.start();
    startConsumer(topic);
    send(topic, new byte[bytes]);
    drain();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String command = input.readLine(); command != null; command = input.readLine()) {
      if (command.equals("start")) start(topic, threads, bytes);
      if (command.equals("stop")) stop();
      System.out.println(command + " " + acknowledged + " " + consumed + " " + failed);
    }
  }

  private static void createTopic(String topic, int queues) throws Exception {
    var admin = new DefaultMQAdminExt(WAIT_MS);
    admin.start();
    String broker = admin.examineBrokerClusterInfo().getBrokerAddrTable().values().iterator().next()
        .selectBrokerAddr();
    admin.createAndUpdateTopicConfig(broker, new TopicConfig(topic, queues, queues, READ_WRITE));
    for (int waitedMs = 0; ; waitedMs += POLL_MS) {
      try {
        admin.examineTopicRouteInfo(topic);
        break;
      } catch (MQClientException noRoute) {
        if (waitedMs > WAIT_MS) throw noRoute;
        Thread.sleep(POLL_MS);
      }
    }
    admin.shutdown();
  }

  private static void startConsumer(String topic) throws Exception {
    var consumer = new DefaultMQPushConsumer(topic);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      consumed.add(messages.size());
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
  }

  private static void start(String topic, int threads, int bytes) {
    isSending = true;
    for (int i = 0; i < threads; i++) {
      byte[] body = new byte[bytes];
      ThreadLocalRandom.current().nextBytes(body);
      var sender = new Thread(() -> {
        while (isSending) send(topic, body);
      });
      senders.add(sender);
      sender.start();
    }
  }

  private static void send(String topic, byte[] body) {
    try {
      var status = producer.send(new Message(topic, body)).getSendStatus();
      (status == SendStatus.SEND_OK ? acknowledged : failed).increment();
    } catch (Exception error) {
      if (failed.sum() == 0) error.printStackTrace();
      failed.increment();
    }
  }

  private static void stop() throws InterruptedException {
    isSending = false;
    for (Thread sender : senders) sender.join();
    senders.clear();
    drain();
  }

  private static void drain() throws InterruptedException {
    for (int ms = 0; ms < WAIT_MS && consumed.sum() < acknowledged.sum(); ms += POLL_MS) {
      Thread.sleep(POLL_MS);
    }
  }
}
