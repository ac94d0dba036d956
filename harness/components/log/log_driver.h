// Applies operations to a LogManager with one log.
//
// An operation first declares its legal outcomes, then calls the server, and then narrows them to what was acknowledged.
// `reconcile` compares the log with them and updates the model. After a crash it does so with the outcomes as they were left.
#pragma once

#include "harness/components/log/compaction_rules.h"
#include "harness/components/log/log_reader.h"
#include "harness/components/node/simulated_node.h"
#include "log/log_manager.h"

namespace squall::components::log_search {

void run_log_search(ComponentRun& run);

struct Outcomes {
  Range start{};
  Range end{};
  std::optional<std::int64_t> emptied_at{};
  bool may_clean = false;
  bool truncates = false;
  bool is_writing_epochs = false;
  std::int64_t began_ms = 0;
  std::vector<ByteBuffer> requests{};  // the server writes the log-append time into them
  bool stamps_requests = false;
};

// Outlives the node's processes.
struct SearchState {
  ComponentRun& run;
  SimulatedNode machine{run};
  LogModel model{};
  Outcomes legal{};
  log::LogConfig config{};
  protocol::Compressor compressor{};
  std::int64_t peer_cleaned_end = never;
  std::int64_t values_written = 0;
  bool has_disk_fault = false;
};

// One for each process.
class LogDriver {
 public:
  LogDriver(SearchState& state, runtime::World& world, log::LogManager& manager, log::Log& log);
  void run_operations();

 private:
  // ---- log_driver.cc ----
  void apply_with_second_fiber(const Operation& operation);
  void reconcile(bool has_restarted = false);
  void compare_files(Range window);
  void accept_recovered_state(bool has_lost_records);
  void compare_state();
  void expect_within(std::int64_t server, Range legal, std::string_view code);
  // After an injected disk error it restarts the node. Any other error is a mismatch.
  void fail(log::LogError error);
  template <class Value>
  void require(const std::expected<Value, log::LogError>& result) {
    if (!result) fail(result.error());
  }
  [[nodiscard]] std::vector<std::int64_t> segment_bases() const;
  [[nodiscard]] CleaningLimits cleaning_limits(std::int64_t end) const;
  [[nodiscard]] std::int64_t now_ms() const { return to_ms(world_.wall_now()); }
  void sleep(Duration duration) { world_.sleep_until(world_.now() + duration); }

  // ---- log_appends.cc ----
  void append_records(const Operation& operation, std::int64_t producer, log::AppendOrigin origin);
  void end_transaction(const Operation& operation);
  void write_requests(log::AppendOrigin origin, bool sets_producer_state);
  void accept_append_times();

  // ---- log_operations.cc ----
  void apply(const Operation& operation);
  void query(const Operation& operation);
  void commit(std::int64_t offset);
  void flush();
  void truncate(const Operation& operation);
  void delete_records(const Operation& operation);
  void apply_retention();
  bool clean();
  void clean_all();
  void fail_disk(const Operation& operation);
  [[noreturn]] void restart(const Operation& operation);

  SearchState& state_;
  ComponentRun& run_;
  LogModel& model_;
  Outcomes& legal_;
  const log::LogConfig& config_;
  runtime::World& world_;
  log::LogManager& manager_;
  log::Log& log_;
  LogReader reader_;
};

void configure_topic(log::LogConfig& config, const Operation& settings);

}  // namespace squall::components::log_search
