// Reads the segments of this broker's partitions at a limited rate. The damage that it finds is listed, for the repairer.
#pragma once

#include <cstdint>

#include "broker/config/config.h"
#include "broker/node/metadata_source.h"
#include "core/log/log_manager.h"
#include "core/runtime/task.h"

namespace squall::broker {

class Scrubber {
 public:
  Scrubber(runtime::World& world, const BrokerConfig& config, const AppliedMetadata& metadata, log::LogManager& logs);

  // Called periodically, so that there is no fiber before the first scrub. Does not wait.
  void start_if_due();
  // May wait.
  void stop();

 private:
  void run();
  void scrub_all();
  void pace(std::uint64_t bytes);

  runtime::World& world_;
  const AppliedMetadata& metadata_;
  log::LogManager& logs_;
  std::int64_t bytes_per_second_;
  Duration interval_;
  Instant first_due_;
  runtime::Counter& bytes_read_;
  runtime::Counter& passes_;
  runtime::Counter& findings_;
  runtime::Counter& repairs_;
  bool is_stopped_ = false;
  runtime::Task<void> task_;
};

}  // namespace squall::broker
