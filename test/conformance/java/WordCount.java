// A Kafka Streams word count from topic `lines` to topic `counts`. Arguments: key=value configs.
// Prints its state changes, each word that it counts, and the size of each restored changelog.
import java.util.HashMap;
import java.util.List;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.StateRestoreListener;

public final class WordCount implements StateRestoreListener {
  public static void main(String[] args) {
    var config = new HashMap<String, Object>();
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    for (String arg : args) {
      String[] pair = arg.split("=", 2);
      config.put(pair[0], pair[1]);
    }
    var builder = new StreamsBuilder();
    builder
        .<String, String>stream("lines")
        .flatMapValues(line -> List.of(line.split(" ")))
        .groupBy((key, word) -> word)
        .count(Materialized.as("store"))
        .toStream()
        .peek((word, count) -> System.out.println("counted " + word))
        .mapValues(count -> count.toString())
        .to("counts");
    var streams = new KafkaStreams(builder.build(), new StreamsConfig(config));
    streams.setStateListener((state, previous) -> System.out.println("state " + state));
    streams.setGlobalStateRestoreListener(new WordCount());
    streams.start();
  }

  @Override
  public void onRestoreStart(TopicPartition partition, String store, long start, long end) {}

  @Override
  public void onBatchRestored(TopicPartition partition, String store, long end, long records) {}

  @Override
  public void onRestoreEnd(TopicPartition partition, String store, long records) {
    System.out.println("restored " + records);
  }
}
