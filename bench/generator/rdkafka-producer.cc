// One producer on librdkafka, as a C program would write it: records into its queue as fast as it
// takes them, delivery reports counted one by one. The bench compiles and starts it; what is
// measured must not be a binding.
//
//   rdkafka-producer BOOTSTRAP TOPIC PARTITIONS RECORD_BYTES LINGER_MS WARMUP_MS MEASURE_MS
//                    [RECORDS_PER_SECOND [CODEC]]
//
// With a rate other than 0 it sends what is due and sleeps between. SIGTERM ends the window early.
// With a codec the values are compressible text, and a consumer on another thread reads them. The
// producer then stays within kLagRecordsMax of the consumer, so the rate is that of both.
//
// Lines on stdout: "open" and "close" for the window; then "records R elapsed_us E cpu_us C", one
// "partition P COUNT" for the deliveries of the whole run, and "fault COUNT NAME" for each kind.

#include <librdkafka/rdkafka.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <vector>

namespace {

constexpr int kFlushMsMax = 60'000;
constexpr int kRecordsPerPoll = 500;
constexpr int kFullWaitMs = 1;
// Between two looks at what is due.
constexpr int kPaceMs = 5;
// Less than the topic retains of one partition, so the consumer never loses its position.
constexpr uint64_t kLagRecordsMax = 60'000;
constexpr int kConsumeWaitMs = 100;
// More than a batch holds, so that no batch has a value twice.
constexpr size_t kTextValues = 8'191;

volatile std::sig_atomic_t is_stopped = 0;

struct Counts {
  bool is_open = false;
  uint64_t records_in_window = 0;
  std::vector<uint64_t> per_partition;
  std::map<std::string, uint64_t> faults;
};

int64_t now_us() {
  using namespace std::chrono;
  return duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count();
}

int64_t cpu_us() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto us = [](const timeval& t) { return int64_t{t.tv_sec} * 1'000'000 + t.tv_usec; };
  return us(usage.ru_utime) + us(usage.ru_stime);
}

// Runs in rd_kafka_poll, so on the main thread.
void on_delivery(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
  auto& counts = *static_cast<Counts*>(opaque);
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
    counts.faults[rd_kafka_err2name(message->err)] += 1;
    return;
  }
  counts.per_partition[static_cast<size_t>(message->partition)] += 1;
  if (counts.is_open) counts.records_in_window += 1;
}

void say(const char* line) {
  std::puts(line);
  std::fflush(stdout);
}

using Settings = std::vector<std::pair<const char*, const char*>>;

rd_kafka_t* make_client(rd_kafka_type_t type, rd_kafka_conf_t* conf, const Settings& settings) {
  char error[512];
  for (const auto& [name, value] : settings) {
    if (rd_kafka_conf_set(conf, name, value, error, sizeof error) == RD_KAFKA_CONF_OK) continue;
    std::fprintf(stderr, "%s=%s: %s\n", name, value, error);
    std::exit(2);
  }
  rd_kafka_t* client = rd_kafka_new(type, conf, error, sizeof error);
  if (client != nullptr) return client;
  std::fprintf(stderr, "%s\n", error);
  std::exit(1);
}

rd_kafka_t* make_producer(const char* bootstrap, const char* linger_ms, const char* codec,
                          Counts* counts) {
  rd_kafka_conf_t* conf = rd_kafka_conf_new();
  rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  rd_kafka_conf_set_opaque(conf, counts);
  return make_client(RD_KAFKA_PRODUCER, conf,
                     {{"bootstrap.servers", bootstrap},
                      {"linger.ms", linger_ms},
                      {"acks", "all"},
                      {"compression.type", codec}});
}

// Random, so that nothing on the way can gain by compressing it.
std::vector<std::string> random_values(size_t record_bytes) {
  std::string value(record_bytes, 0);
  std::mt19937 random(1);
  for (char& byte : value) byte = static_cast<char>(random());
  return {value};
}

// JSON log lines: fixed field names, a few hosts and paths, and random ids.
std::vector<std::string> text_values(size_t record_bytes) {
  std::vector<std::string> values(kTextValues);
  std::mt19937 random(1);
  const auto below = [&](uint32_t limit) { return std::to_string(random() % limit); };
  for (std::string& value : values) {
    while (value.size() < record_bytes) {
      value += R"({"level":"info","service":"checkout","host":"web-)" + below(20);
      value += R"(","method":"GET","path":"/api/v2/orders/)" + below(1'000'000);
      value += R"(","status":200,"durationMs":)" + below(500);
      value += R"(,"userId":)" + below(100'000);
      value += R"(,"traceId":")" + below(UINT32_MAX) + "\"}\n";
    }
    value.resize(record_bytes);
  }
  return values;
}

// Reads every partition from its current end, without a group.
class Consumer {
 public:
  Consumer(const char* bootstrap, const char* topic, int32_t partitions, size_t record_bytes)
      : partitions_(partitions), record_bytes_(record_bytes) {
    // By default a full queue pauses fetching for a second, which would set the rate.
    client_ = make_client(RD_KAFKA_CONSUMER, rd_kafka_conf_new(),
                          {{"bootstrap.servers", bootstrap},
                           {"fetch.queue.backoff.ms", "10"},
                           {"enable.auto.commit", "false"},
                           {"auto.offset.reset", "error"}});
    topic_ = rd_kafka_topic_new(client_, topic, nullptr);
    queue_ = rd_kafka_queue_new(client_);
    for (int32_t partition = 0; partition < partitions; partition++) {
      int64_t start = 0;
      int64_t end = 0;
      if (rd_kafka_query_watermark_offsets(client_, topic, partition, &start, &end, kFlushMsMax) ||
          rd_kafka_consume_start_queue(topic_, partition, end, queue_) != 0) {
        std::fprintf(stderr, "cannot consume partition %d\n", partition);
        std::exit(1);
      }
    }
    thread_ = std::thread([this] {
      while (!is_done_) rd_kafka_consume_callback_queue(queue_, kConsumeWaitMs, on_record, this);
    });
  }

  uint64_t records() const { return records_; }

  // Waits for all delivered records, stops, and adds its faults.
  void finish(Counts& counts) {
    uint64_t delivered = 0;
    for (const uint64_t count : counts.per_partition) delivered += count;
    const int64_t end_us = now_us() + int64_t{kFlushMsMax} * 1'000;
    while (records_ < delivered && now_us() < end_us) {
      std::this_thread::sleep_for(std::chrono::milliseconds(kPaceMs));
    }
    is_done_ = true;
    thread_.join();
    if (records_ < delivered) faults_["records that were not consumed"] = delivered - records_;
    for (const auto& [name, count] : faults_) counts.faults[name] += count;
    for (int32_t i = 0; i < partitions_; i++) rd_kafka_consume_stop(topic_, i);
    rd_kafka_queue_destroy(queue_);
    rd_kafka_topic_destroy(topic_);
    rd_kafka_destroy(client_);
  }

 private:
  static void on_record(rd_kafka_message_t* message, void* opaque) {
    auto& self = *static_cast<Consumer*>(opaque);
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
      self.faults_[std::string("consumer ") + rd_kafka_err2name(message->err)] += 1;
      return;
    }
    if (message->len != self.record_bytes_) self.faults_["values of a wrong length"] += 1;
    self.records_ += 1;
  }

  const int32_t partitions_;
  const size_t record_bytes_;
  rd_kafka_t* client_;
  rd_kafka_topic_t* topic_;
  rd_kafka_queue_t* queue_;
  std::thread thread_;
  std::atomic<bool> is_done_{false};
  std::atomic<uint64_t> records_{0};
  std::map<std::string, uint64_t> faults_;  // the thread's, until it is joined
};

// How many records may have been sent by now; without a rate or a consumer, any number.
struct Pace {
  int64_t start_us;
  uint64_t per_second;
  const std::optional<Consumer>& consumer;

  uint64_t due() const {
    const uint64_t limit = consumer ? consumer->records() + kLagRecordsMax : UINT64_MAX;
    if (per_second == 0) return limit;
    return std::min(limit, static_cast<uint64_t>(now_us() - start_us) * per_second / 1'000'000);
  }
};

// Puts records into the queue until `end_us`; `next` goes on where it was.
void produce_until(int64_t end_us, rd_kafka_t* producer, rd_kafka_topic_t* topic,
                   std::vector<std::string>& values, Counts& counts, const Pace& pace,
                   uint64_t& next) {
  const auto partitions = counts.per_partition.size();
  while (now_us() < end_us && is_stopped == 0) {
    const uint64_t due = pace.due();
    for (int i = 0; i < kRecordsPerPoll && next < due; i++) {
      const auto partition = static_cast<int32_t>(next % partitions);
      std::string& value = values[next % values.size()];
      if (rd_kafka_produce(topic, partition, RD_KAFKA_MSG_F_COPY, value.data(), value.size(),
                           nullptr, 0, nullptr) == 0) {
        next += 1;
        continue;
      }
      const rd_kafka_resp_err_t error = rd_kafka_last_error();
      if (error != RD_KAFKA_RESP_ERR__QUEUE_FULL) counts.faults[rd_kafka_err2name(error)] += 1;
      rd_kafka_poll(producer, kFullWaitMs);
      break;
    }
    rd_kafka_poll(producer, next < due ? 0 : kPaceMs);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 8 || argc > 10) return 2;
  std::signal(SIGTERM, [](int) { is_stopped = 1; });
  Counts counts;
  counts.per_partition.resize(static_cast<size_t>(std::atoi(argv[3])));
  const bool has_codec = argc == 10;
  const auto record_bytes = static_cast<size_t>(std::atoi(argv[4]));
  auto values = has_codec ? text_values(record_bytes) : random_values(record_bytes);
  std::optional<Consumer> consumer;
  if (has_codec) consumer.emplace(argv[1], argv[2], std::atoi(argv[3]), record_bytes);
  const int64_t warmup_us = int64_t{std::atoi(argv[6])} * 1'000;
  const int64_t measure_us = int64_t{std::atoi(argv[7])} * 1'000;

  rd_kafka_t* producer = make_producer(argv[1], argv[5], has_codec ? argv[9] : "none", &counts);
  rd_kafka_topic_t* topic = rd_kafka_topic_new(producer, argv[2], nullptr);
  const Pace pace{now_us(), argc >= 9 ? std::strtoull(argv[8], nullptr, 10) : 0, consumer};
  uint64_t next = 0;
  produce_until(now_us() + warmup_us, producer, topic, values, counts, pace, next);
  counts.is_open = true;
  say("open");
  const int64_t opened_us = now_us();
  const int64_t opened_cpu_us = cpu_us();
  produce_until(opened_us + measure_us, producer, topic, values, counts, pace, next);
  counts.is_open = false;
  const int64_t elapsed_us = now_us() - opened_us;
  const int64_t used_cpu_us = cpu_us() - opened_cpu_us;
  say("close");
  if (rd_kafka_flush(producer, kFlushMsMax) != RD_KAFKA_RESP_ERR_NO_ERROR) {
    counts.faults["records that were not reported on"] +=
        static_cast<uint64_t>(rd_kafka_outq_len(producer));
  }
  if (consumer) consumer->finish(counts);
  std::printf("records %llu elapsed_us %lld cpu_us %lld\n",
              static_cast<unsigned long long>(counts.records_in_window),
              static_cast<long long>(elapsed_us), static_cast<long long>(used_cpu_us));
  for (size_t i = 0; i < counts.per_partition.size(); i++) {
    std::printf("partition %zu %llu\n", i,
                static_cast<unsigned long long>(counts.per_partition[i]));
  }
  for (const auto& [name, count] : counts.faults) {
    std::printf("fault %llu %s\n", static_cast<unsigned long long>(count), name.c_str());
  }
  std::fflush(stdout);
  rd_kafka_topic_destroy(topic);
  rd_kafka_destroy(producer);
  return 0;
}
