// Share consumers for share-groups.conformance.ts. Each input line starts one, with the words
// `name topic key=value...`, or closes it, with `name`. Prints `name got value deliveryCount` and
// `name acked partition-offset`. In explicit mode, a record's value selects its acknowledgement.
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public final class ShareWorker {
  private static final Set<String> RUNNING = ConcurrentHashMap.newKeySet();
  private final String name;
  private long renewUntilMs;

  private ShareWorker(String name) {
    this.name = name;
  }

  public static void main(String[] args) {
    for (Scanner in = new Scanner(System.in); in.hasNextLine(); ) {
      String[] words = in.nextLine().split(" ");
      if (RUNNING.remove(words[0])) continue;
      Properties config = new Properties();
      config.put("bootstrap.servers", args[0]);
      config.put("group.id", words[1]);
      for (int i = 2; i < words.length; i++) {
        String[] pair = words[i].split("=", 2);
        config.put(pair[0], pair[1]);
      }
      RUNNING.add(words[0]);
      new Thread(() -> new ShareWorker(words[0]).consume(words[1], config)).start();
    }
  }

  private void consume(String topic, Properties config) {
    boolean isExplicit = "explicit".equals(config.get("share.acknowledgement.mode"));
    var strings = new StringDeserializer();
    try (var consumer = new KafkaShareConsumer<>(config, strings, strings)) {
      consumer.setAcknowledgementCommitCallback(
          (offsets, error) -> {
            String event = error == null ? "acked " : "failed ";
            offsets.forEach((p, all) -> all.forEach(o -> print(event + p.partition() + "-" + o)));
          });
      consumer.subscribe(List.of(topic));
      while (RUNNING.contains(name)) {
        for (var record : consumer.poll(Duration.ofMillis(200))) {
          print("got " + record.value() + " " + record.deliveryCount().orElseThrow());
          if (!isExplicit) continue;
          int lockMs = consumer.acquisitionLockTimeoutMs().orElseThrow();
          consumer.acknowledge(record, decide(record, lockMs));
        }
        if (isExplicit) consumer.commitSync();
        Thread.sleep(20);
      }
    } catch (Exception e) {
      print("threw " + e);
    }
    print("closed");
  }

  /** A slow record takes twice as long as its lock. */
  private AcknowledgeType decide(ConsumerRecord<String, String> record, int lockMs) {
    if (!record.value().equals("SLOW")) return AcknowledgeType.valueOf(record.value());
    long nowMs = System.currentTimeMillis();
    if (renewUntilMs == 0) renewUntilMs = nowMs + 2L * lockMs;
    if (nowMs < renewUntilMs) return AcknowledgeType.RENEW;
    print("finished");
    return AcknowledgeType.ACCEPT;
  }

  private void print(String text) {
    System.out.println(name + " " + text);
  }
}
