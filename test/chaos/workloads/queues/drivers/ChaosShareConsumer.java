// One share consumer per queue; the arguments are `bootstrap queue...`. Prints
// `got token queue deliveryCount value`, reads `token acknowledgeType`, and prints
// `confirmed token` if the broker accepts that. Exits at the end of its input, or on an error.
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;

public final class ChaosShareConsumer {
  private static final PrintStream OUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);
  private static final Map<String, CompletableFuture<AcknowledgeType>> DECISIONS =
      new ConcurrentHashMap<>();

  public static void main(String[] args) {
    for (String queue : List.of(args).subList(1, args.length)) {
      new Thread(() -> consume(args[0], queue)).start();
    }
    for (Scanner in = new Scanner(System.in); in.hasNext(); ) {
      DECISIONS.get(in.next()).complete(AcknowledgeType.valueOf(in.next()));
    }
    System.exit(0);
  }

  private static void consume(String bootstrap, String queue) {
    Map<String, Object> config =
        Map.of(
            "bootstrap.servers", bootstrap,
            "group.id", queue,
            "max.poll.records", 4,
            "share.acknowledgement.mode", "explicit");
    var strings = new StringDeserializer();
    try (var consumer = new KafkaShareConsumer<>(config, strings, strings)) {
      consumer.subscribe(List.of(queue));
      while (true) {
        try {
          pollAndSettle(consumer);
        } catch (TimeoutException e) {
          System.err.println("acknowledgements are unconfirmed: " + e);
        }
      }
    } catch (RuntimeException e) {
      e.printStackTrace();
      System.exit(1);
    }
  }

  private static void pollAndSettle(KafkaShareConsumer<String, String> consumer) {
    var held = new LinkedHashMap<String, ConsumerRecord<String, String>>();
    for (var record : consumer.poll(Duration.ofSeconds(1))) {
      String token = UUID.randomUUID().toString();
      held.put(token, record);
      DECISIONS.put(token, new CompletableFuture<>());
      short count = record.deliveryCount().orElseThrow();
      OUT.println("got " + token + " " + record.topic() + " " + count + " " + record.value());
    }
    held.forEach((token, record) -> consumer.acknowledge(record, DECISIONS.get(token).join()));
    DECISIONS.keySet().removeAll(held.keySet());
    for (var result : consumer.commitSync(Duration.ofSeconds(10)).entrySet()) {
      if (result.getValue().isPresent()) continue;
      int partition = result.getKey().partition();
      held.forEach(
          (token, record) -> {
            if (record.partition() == partition) OUT.println("confirmed " + token);
          });
    }
  }
}
