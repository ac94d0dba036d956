// An active and a standby controller over a metadata log in memory. Every image is compared with the model.
#pragma once

#include <concepts>
#include <deque>
#include <memory>

#include "raft/controller/controller.h"
#include "sim/components/controller/controller_model.h"
#include "sim/components/framework/component.h"

namespace squall::components::controller_search {

inline constexpr const char* cluster_id = "component-search";

[[nodiscard]] Uuid directory_id(Id broker, Id directory);
[[nodiscard]] std::string text_of(const Key& key);
[[nodiscard]] std::string text_of(const Partition& partition);
[[nodiscard]] std::string text_of(const Broker& broker);
template <class Value>
concept ModelValue = std::same_as<Value, Key> || std::same_as<Value, Partition> || std::same_as<Value, Broker>;

class ControllerPair {
 public:
  ControllerPair(ComponentRun& run, Model& model, const raft::ConfigSchema& schema);

  [[nodiscard]] const raft::MetadataImage& image() const { return *active_->image(); }
  [[nodiscard]] std::int64_t last_offset() const { return image().end_offset.value() - 1; }
  // Null if the server lacks it.
  [[nodiscard]] const raft::PartitionImage* find(const Key& key) const;

  // The caller applies the request to the model, and then calls `compare`.
  template <class Request>
  auto submit(const Request& request) {
    auto decision = active_->submit(request, now());
    append(decision.records, decision.atomic);
    return std::move(decision.response);
  }
  void compare();
  // For a configuration or feature change, which may write several records for a partition.
  void compare_with_higher_epochs();
  void compare_listed_reassignments();
  // The image is well formed, and a partition whose replicas can all serve has a leader. Call it between operations.
  void check_invariants();
  // Adds the brokers and partitions that changed since the last call to the operation's result.
  void report_changes();

  void run_periodic_tasks(bool is_new = false);
  void delay_commits(std::size_t decisions);
  void snapshot();
  void failover(const Operation& operation);

 private:
  struct Entry {
    Offset base;
    raft::Records records;  // encoded and decoded
    bool atomic = true;
  };

  [[nodiscard]] Instant now() const { return Instant{} + std::chrono::milliseconds{model_.now_ms}; }
  [[nodiscard]] std::unique_ptr<raft::Controller> create_controller();
  [[nodiscard]] raft::Records round_trip(const raft::Records& records, const raft::MetadataImage& from, bool atomic);
  void append(const raft::Records& records, bool atomic);
  void commit(std::size_t remaining);
  void follow(const Entry& entry);
  void compare_image(const raft::MetadataImage& server, const Metadata& model);
  void lose_records(std::size_t count);
  void activate();
  void apply_periodic(const raft::Records& records);

  ComponentRun& run_;
  Model& model_;
  const raft::ConfigSchema& schema_;
  raft::ControllerSettings settings_;
  raft::Records bootstrap_;
  std::unique_ptr<raft::Controller> active_;
  std::unique_ptr<raft::Controller> standby_;  // replays the log when it is elected
  raft::Controller::Image follower_;           // a broker's image of the committed log
  raft::Controller::Image snapshot_;
  std::vector<Entry> log_;
  std::size_t committed_ = 0;     // entries
  std::deque<Metadata> history_;  // the committed model, then the model after each uncommitted entry
  Metadata reported_;
  std::size_t delay_ = 0;
  std::uint64_t created_ = 0;
  std::int32_t epoch_ = 0;
  std::int64_t elections_due_ms_ = 0;
};

}  // namespace squall::components::controller_search

// Lets a comparison format its operands only when it fails.
template <squall::components::controller_search::ModelValue Value>
struct fmt::formatter<Value> : fmt::formatter<fmt::string_view> {
  auto format(const Value& value, fmt::format_context& context) const {
    return fmt::formatter<fmt::string_view>::format(text_of(value), context);
  }
};
