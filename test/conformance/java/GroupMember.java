// A consumer for consumer-protocol.conformance.ts. Arguments: a topic or /regex/, then key=value
// configs. Prints `partition offset value` for each record and a line for each rebalance callback.
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public final class GroupMember implements ConsumerRebalanceListener {
  private static volatile boolean isStopping;

  public static void main(String[] args) {
    Properties config = new Properties();
    for (int i = 1; i < args.length; i++) {
      String[] pair = args[i].split("=", 2);
      config.put(pair[0], pair[1]);
    }
    CompletableFuture<Void> closed = new CompletableFuture<>();
    Runnable stop =
        () -> {
          isStopping = true;
          closed.join();
        };
    Runtime.getRuntime().addShutdownHook(new Thread(stop));
    var strings = new StringDeserializer();
    try (var consumer = new KafkaConsumer<>(config, strings, strings)) {
      if (args[0].startsWith("/")) {
        String regex = args[0].substring(1, args[0].length() - 1);
        consumer.subscribe(new SubscriptionPattern(regex), new GroupMember());
      } else {
        consumer.subscribe(List.of(args[0]), new GroupMember());
      }
      while (!isStopping) {
        for (var r : consumer.poll(Duration.ofMillis(200))) {
          System.out.println(r.partition() + " " + r.offset() + " " + r.value());
        }
      }
    } catch (KafkaException e) {
      System.out.println("threw " + e);
    } finally {
      closed.complete(null);
    }
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    partitions.forEach(partition -> System.out.println("assigned " + partition));
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    partitions.forEach(partition -> System.out.println("revoked " + partition));
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    partitions.forEach(partition -> System.out.println("lost " + partition));
  }
}
