// One producer on librdkafka, as a C program would write it: records into its queue as fast as it
// takes them, delivery reports counted one by one. The bench compiles and starts it; what is
// measured must not be a binding.
//
//   rdkafka-producer BOOTSTRAP TOPIC PARTITIONS RECORD_BYTES LINGER_MS WARMUP_MS MEASURE_MS
//                    [RECORDS_PER_SECOND]
//
// With a rate it sends what is due and sleeps between. SIGTERM ends the window early.
//
// Lines on stdout: "open" and "close" for the window; then "records R elapsed_us E cpu_us C", one
// "partition P COUNT" for the deliveries of the whole run, and "fault COUNT NAME" for each kind.

#include <librdkafka/rdkafka.h>
#include <sys/resource.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <random>
#include <string>
#include <vector>

namespace {

constexpr int kFlushMsMax = 60'000;
constexpr int kRecordsPerPoll = 500;
constexpr int kFullWaitMs = 1;
// Between two looks at what is due.
constexpr int kPaceMs = 5;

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

rd_kafka_t* make_producer(const char* bootstrap, const char* linger_ms, Counts* counts) {
  char error[512];
  rd_kafka_conf_t* conf = rd_kafka_conf_new();
  const std::pair<const char*, const char*> settings[] = {
      {"bootstrap.servers", bootstrap},
      {"linger.ms", linger_ms},
      {"acks", "all"},
  };
  for (const auto& [name, value] : settings) {
    if (rd_kafka_conf_set(conf, name, value, error, sizeof error) == RD_KAFKA_CONF_OK) continue;
    std::fprintf(stderr, "%s=%s: %s\n", name, value, error);
    std::exit(2);
  }
  rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  rd_kafka_conf_set_opaque(conf, counts);
  rd_kafka_t* producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
  if (producer != nullptr) return producer;
  std::fprintf(stderr, "%s\n", error);
  std::exit(1);
}

// How many records may have been sent by now; without a rate, any number.
struct Pace {
  int64_t start_us;
  uint64_t per_second;

  uint64_t due() const {
    if (per_second == 0) return UINT64_MAX;
    return static_cast<uint64_t>(now_us() - start_us) * per_second / 1'000'000;
  }
};

// Puts records into the queue until `end_us`; `next` goes on where it was.
void produce_until(int64_t end_us, rd_kafka_t* producer, rd_kafka_topic_t* topic,
                   std::vector<char>& value, Counts& counts, const Pace& pace, uint64_t& next) {
  const auto partitions = counts.per_partition.size();
  while (now_us() < end_us && is_stopped == 0) {
    const uint64_t due = pace.due();
    for (int i = 0; i < kRecordsPerPoll && next < due; i++) {
      const auto partition = static_cast<int32_t>(next % partitions);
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
  if (argc != 8 && argc != 9) return 2;
  std::signal(SIGTERM, [](int) { is_stopped = 1; });
  Counts counts;
  counts.per_partition.resize(static_cast<size_t>(std::atoi(argv[3])));
  // Random, so that nothing on the way can gain by compressing it.
  std::vector<char> value(static_cast<size_t>(std::atoi(argv[4])));
  std::mt19937 random(1);
  for (char& byte : value) byte = static_cast<char>(random());
  const int64_t warmup_us = int64_t{std::atoi(argv[6])} * 1'000;
  const int64_t measure_us = int64_t{std::atoi(argv[7])} * 1'000;

  rd_kafka_t* producer = make_producer(argv[1], argv[5], &counts);
  rd_kafka_topic_t* topic = rd_kafka_topic_new(producer, argv[2], nullptr);
  const Pace pace{now_us(), argc == 9 ? std::strtoull(argv[8], nullptr, 10) : 0};
  uint64_t next = 0;
  produce_until(now_us() + warmup_us, producer, topic, value, counts, pace, next);
  counts.is_open = true;
  say("open");
  const int64_t opened_us = now_us();
  const int64_t opened_cpu_us = cpu_us();
  produce_until(opened_us + measure_us, producer, topic, value, counts, pace, next);
  counts.is_open = false;
  const int64_t elapsed_us = now_us() - opened_us;
  const int64_t used_cpu_us = cpu_us() - opened_cpu_us;
  say("close");
  if (rd_kafka_flush(producer, kFlushMsMax) != RD_KAFKA_RESP_ERR_NO_ERROR) {
    counts.faults["records that were not reported on"] +=
        static_cast<uint64_t>(rd_kafka_outq_len(producer));
  }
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
