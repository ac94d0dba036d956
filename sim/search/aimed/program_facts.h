// The behaviour of applications in a run without faults, as far as it decides which faults they get.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/time.h"

namespace squall::scenarios {

struct ProgramFacts {
  std::string name{};
  std::int64_t replicas = 1;
  std::vector<std::string> partitions_read{};  // such as "orders/0"
  std::vector<std::string> partitions_written{};
  std::vector<std::string> topics_to_move{};  // declared, with three replicas
  std::vector<std::string> topics_to_widen{};
  std::vector<std::string> topics_to_recreate{};  // declared, and none of its own state
  std::vector<std::string> fed_topics{};          // those that it reads
  std::vector<std::string> groups{};
  std::vector<std::string> services{};  // applications without Kafka traffic
  Duration session_timeout{};           // 0: it joins no group
  Duration transaction_timeout{};       // 0: it has no transactions
  bool is_static_member = false;
  bool has_weak_acks = false;
  bool is_streams = false;                         // Kafka Streams, which by default shuts down after a failed write
  std::map<std::string, std::int64_t> requests{};  // by API; only fetches with records count
  std::int64_t file_writes = 0;
  std::int64_t output_lines = 0;
  std::int64_t http_responses = 0;  // with a 2xx status
  std::int64_t stub_requests = 0;
  bool uses_registry = false;
  bool uses_tokens = false;
  bool may_get_repeats = false;  // no check takes a repeated input for a mistake of the program

  // Since the workloads started. The counts above are those of `observed`.
  Duration busy_from{};
  Duration observed{};
  bool work_ends = false;  // after `observed`, because it completes or its input is finite

  bool may_exit = false;     // it is started again after an error
  bool may_restart = false;  // and it then resumes its work, or may repeat it
  bool may_scale = false;
  bool may_get_backlog = false;
  std::int64_t brokers = 1;

  std::map<std::string, std::int16_t> versions{};  // the highest of each API that it uses
  Duration produce_timeout{};
  bool has_acks_all = false;
  bool uses_librdkafka = false;
  bool has_costly_start = false;
  bool runs_in_virtual_time = false;
  bool writes_only_at_start = false;  // and only its own state, like a Kafka Connect sink

  [[nodiscard]] std::int64_t count_of(const std::string& api) const { return requests.contains(api) ? requests.at(api) : 0; }
};

}  // namespace squall::scenarios
