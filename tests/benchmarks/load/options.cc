#include "tests/benchmarks/load/options.h"

#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <initializer_list>
#include <string_view>

namespace squall::kafka_load {
namespace {

constexpr const char* usage = R"(Usage: kafka_load MODE [OPTION...]

Loads a Kafka cluster on 127.0.0.1 for one round, checks every response, and prints the result as a line of JSON.
Exits with 1 if the cluster returns an error, a wrong offset or a corrupt batch.

Modes:
  produce             send pre-encoded batches, one per request, to all partitions of the topic
  fetch               read all partitions of the topic from their start, up to 1 MiB per request
  bare-produce        no broker: a thread per connection calls recv and pwrite
  bare-fetch          no broker: a thread per connection calls sendfile

Options:
  --port N            a broker's port (9092)
  --topic NAME        an existing topic that nothing else writes to (load)
  --ca-file FILE      use TLS, and trust the certificates in this PEM file
  --connections N     connections, spread over the partitions (4)
  --milliseconds N    length of a round (1000)
  --megabytes N       end a round early after this much data
  --driven            print "ready", then run a round for each "start" line on stdin; a "stop" line ends one early
  --in-flight N       produce: maximum requests in flight per connection (5)
  --rate N            produce: open loop at N requests/s, with latency measured from the intended send time
  --record-bytes N    produce: size of a record's value (1024)
  --batch-records N   produce: records per batch (250)
  --payload KIND      produce: random or json (random)
  --codec NAME        produce: none, lz4 or zstd (none)
  --producer KIND     produce: plain, idempotent, or new for another producer id in each batch (plain)
  --acks N            produce: -1 or 1 (-1)
  --once              fetch: end the round at the end of the log, instead of starting again
  --directory PATH    bare modes: where to create the files
)";

[[noreturn]] void reject(const std::string& reason) {
  std::fprintf(stderr, "kafka_load: %s; see --help\n", reason.c_str());
  std::exit(2);
}

std::int64_t number_between(const std::string& name, std::string_view text, std::int64_t min, std::int64_t max) {
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), value);
  if (error != std::errc{} || end != text.end() || value < min || value > max) {
    reject(name + " must be a number from " + std::to_string(min) + " to " + std::to_string(max));
  }
  return value;
}

std::string one_of(const std::string& name, const std::string& text, std::initializer_list<std::string_view> choices) {
  std::string list;
  for (const std::string_view choice : choices) {
    if (choice == text) return text;
    list.append(list.empty() ? "" : ", ").append(choice);
  }
  reject(name + " must be one of " + list);
}

void set_option(Options& options, const std::string& name, const std::string& value) {
  const auto up_to = [&](std::int64_t max) { return number_between(name, value, 1, max); };
  // clang-format off
  if (name == "--topic") options.topic = value;
  else if (name == "--ca-file") options.ca_file = value;
  else if (name == "--directory") options.directory = value;
  else if (name == "--payload") options.payload = one_of(name, value, {"random", "json"});
  else if (name == "--codec") options.codec = one_of(name, value, {"none", "lz4", "zstd"});
  else if (name == "--producer") options.producer = one_of(name, value, {"plain", "idempotent", "new"});
  else if (name == "--acks") options.acks = std::stoi(one_of(name, value, {"-1", "1"}));
  else if (name == "--port") options.port = up_to(65'535);
  else if (name == "--connections") options.connections = up_to(100'000);
  else if (name == "--in-flight") options.in_flight = up_to(1'000'000);
  else if (name == "--record-bytes") options.record_bytes = up_to(1'000'000);
  else if (name == "--batch-records") options.batch_records = up_to(100'000);
  else if (name == "--rate") options.rate = up_to(10'000'000);
  else if (name == "--milliseconds") options.milliseconds = up_to(86'400'000);
  else if (name == "--megabytes") options.megabytes = up_to(1'000'000);
  else reject("unknown option " + name);
  // clang-format on
}

}  // namespace

Options parse_options(int argc, char** argv) {
  Options options;
  for (int index = 1; index < argc; ++index) {
    const std::string word = argv[index];
    if (word == "--help") {
      std::fputs(usage, stdout);
      std::exit(0);
    }
    if (word == "--once" || word == "--driven") {
      (word == "--once" ? options.once : options.driven) = true;
    } else if (!word.starts_with("--")) {
      options.mode = word;
    } else if (++index < argc) {
      set_option(options, word, argv[index]);
    } else {
      reject(word + " needs a value");
    }
  }
  one_of("MODE", options.mode, {"produce", "fetch", "bare-produce", "bare-fetch"});
  if (options.mode.starts_with("bare") && options.directory.empty()) reject(options.mode + " needs --directory");
  if (options.mode != "produce" && options.rate != 0) reject("--rate applies only to produce");
  if (options.record_bytes * options.batch_records > 100'000'000) reject("a batch must be at most 100 MB");
  return options;
}

}  // namespace squall::kafka_load
