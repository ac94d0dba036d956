// What the harness does to a share group as an ordinary admin client and consumer. All methods may wait.
#pragma once

#include <expected>
#include <map>
#include <string>

#include "core/client/cluster.h"
#include "core/client/coordinator_link.h"
#include "core/protocol/record_batch.h"
#include "sim/engine/cluster.h"
#include "sim/features/share/share_group.h"

namespace squall::scenarios::share {

struct ReadLog {
  std::int64_t log_start = 0;
  std::vector<SeenRecord> records{};

  // Drops the records below `permitted_start`, and those that a later read of a compacted log lacks. `compacted` may be null.
  void drop_removed(std::int64_t permitted_start, const ReadLog* compacted);
};

class ShareAdmin {
 public:
  using Outcome = std::expected<void, std::string>;

  ShareAdmin(Cluster& cluster, ShareGroup& group, runtime::World& world, const client::ClusterOptions& options);

  // Gives the group its settings and its dead-letter topic. Afterwards every broker knows them.
  [[nodiscard]] Outcome configure(Instant deadline);
  // Moves the group past the preloaded records that its workloads do not read.
  [[nodiscard]] Outcome skip_existing_data(Instant deadline);
  // Reports them to the group. False if the coordinator did not respond.
  [[nodiscard]] bool read_start_offsets(Instant deadline);
  // With the group's isolation level. Empty if the partition cannot be read to its end.
  [[nodiscard]] std::optional<ReadLog> read_log(const client::TopicPartition& partition);
  // By source partition, sorted.
  [[nodiscard]] std::optional<std::map<client::TopicPartition, std::vector<SeenRecord>>> read_dead_letters();

 private:
  using RecordVisitor = std::function<void(const protocol::RecordView&)>;

  [[nodiscard]] Outcome enable_dead_letters(Instant deadline);
  [[nodiscard]] bool is_known_everywhere(const std::string& key, const std::string& value, Instant deadline);
  // Returns the log start.
  [[nodiscard]] std::optional<std::int64_t> read_all(const client::TopicPartition& partition, const RecordVisitor& visit);

  Cluster& cluster_;
  ShareGroup& group_;
  runtime::World& world_;
  client::ClusterOptions options_;
  client::Cluster brokers_{world_, options_};
  client::CoordinatorLink coordinator_{brokers_, client::CoordinatorType::group, group_.name()};
};

}  // namespace squall::scenarios::share
