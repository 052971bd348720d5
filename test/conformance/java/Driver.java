// The JVM side of drivers/java.ts. Reads one JSON request per line and prints [id, error, result].
// Arguments: the bootstrap servers, and optionally a client config file.
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTransactionsOptions;
import org.apache.kafka.clients.admin.TransactionListing;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;

public final class Driver {
  public record Request(
      int id,
      String method,
      int producer,
      Map<String, String> config,
      String topic,
      String[][] records,
      String isolation,
      String group,
      String groupProtocol,
      String transactionalId,
      String state) {}

  private static final Duration POLL = Duration.ofMillis(50);
  private static final List<KafkaProducer<String, String>> producers = new ArrayList<>();
  private static final Map<String, String> common = new HashMap<>();

  public static void main(String[] args) throws Exception {
    if (args.length > 1) common.putAll(Utils.propsToStringMap(Utils.loadProps(args[1])));
    common.put("bootstrap.servers", args[0]);
    var json = new ObjectMapper();
    for (var in = new Scanner(System.in); in.hasNextLine(); ) {
      var request = json.readValue(in.nextLine(), Request.class);
      Object result = null;
      String error = null;
      try {
        result = handle(request);
      } catch (Exception e) {
        error = e + ", caused by " + e.getCause();
      }
      System.out.println(json.writeValueAsString(Arrays.asList(request.id, error, result)));
    }
  }

  private static Object handle(Request request) throws Exception {
    switch (request.method) {
      case "begin" -> producers.get(request.producer).beginTransaction();
      case "commit" -> producers.get(request.producer).commitTransaction();
      case "abort" -> producers.get(request.producer).abortTransaction();
      case "send" -> send(request);
      default -> {
        return query(request);
      }
    }
    return null;
  }

  private static Object query(Request request) throws Exception {
    return switch (request.method) {
      case "producer" -> addProducer(request.config);
      case "consumeOne" -> consumeOne(request);
      case "read" -> read(request);
      default -> administer(request);
    };
  }

  private static int addProducer(Map<String, String> config) {
    var strings = new StringSerializer();
    var producer = new KafkaProducer<>(withBootstrap(config), strings, strings);
    if (config.containsKey("transactional.id")) producer.initTransactions();
    producers.add(producer);
    return producers.size() - 1;
  }

  private static void send(Request request) throws Exception {
    var producer = producers.get(request.producer);
    var acks = new ArrayList<Future<?>>();
    for (var pair : request.records) {
      acks.add(producer.send(new ProducerRecord<>(request.topic, pair[0], pair[1])));
    }
    for (var ack : acks) ack.get();
  }

  private static long consumeOne(Request request) {
    var config = Map.of("group.id", request.group, "group.protocol", request.groupProtocol);
    try (var consumer = consumer(config)) {
      consumer.subscribe(List.of(request.topic));
      var records = consumer.poll(POLL);
      while (records.isEmpty()) records = consumer.poll(POLL);
      long offset = records.iterator().next().offset();
      var next = Map.of(new TopicPartition(request.topic, 0), new OffsetAndMetadata(offset + 1));
      producers.get(request.producer).sendOffsetsToTransaction(next, consumer.groupMetadata());
      return offset;
    }
  }

  private static List<Object> read(Request request) {
    try (var consumer = consumer(Map.of("isolation.level", request.isolation))) {
      var partitions =
          consumer.partitionsFor(request.topic).stream()
              .map(info -> new TopicPartition(info.topic(), info.partition()))
              .toList();
      consumer.assign(partitions);
      var ends = consumer.endOffsets(partitions);
      var records = new ArrayList<Object>();
      while (partitions.stream().anyMatch(p -> consumer.position(p) < ends.get(p))) {
        for (var r : consumer.poll(POLL)) {
          records.add(Arrays.asList(r.offset(), r.key(), r.value()));
        }
      }
      return records;
    }
  }

  private static Object administer(Request request) throws Exception {
    String id = request.transactionalId;
    try (var admin = Admin.create(withBootstrap(Map.of()))) {
      return switch (request.method) {
        case "listTransactions" -> {
          var states = List.of(TransactionState.parse(request.state));
          var listed = admin.listTransactions(new ListTransactionsOptions().filterStates(states));
          yield listed.all().get().stream().map(TransactionListing::transactionalId).toList();
        }
        case "describeTransactions" -> {
          var found = admin.describeTransactions(List.of(id)).description(id).get();
          yield found.state() + " " + found.transactionTimeoutMs() + " " + found.topicPartitions();
        }
        case "describeProducers" -> {
          var partition = new TopicPartition(request.topic, 0);
          var found = admin.describeProducers(List.of(partition)).partitionResult(partition).get();
          yield found.activeProducers().stream()
              .flatMapToLong(producer -> producer.currentTransactionStartOffset().stream())
              .toArray();
        }
        case "fenceProducers" -> admin.fenceProducers(List.of(id)).all().get();
        default -> throw new IllegalArgumentException(request.method);
      };
    }
  }

  private static KafkaConsumer<String, String> consumer(Map<String, String> overrides) {
    var config = withBootstrap(overrides);
    config.put("auto.offset.reset", "earliest");
    config.put("enable.auto.commit", "false");
    config.put("fetch.max.wait.ms", "50");
    var strings = new StringDeserializer();
    return new KafkaConsumer<>(config, strings, strings);
  }

  private static Map<String, Object> withBootstrap(Map<String, String> overrides) {
    var config = new HashMap<String, Object>(overrides);
    config.putAll(common);
    return config;
  }
}
