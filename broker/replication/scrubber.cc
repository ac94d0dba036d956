#include "broker/replication/scrubber.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "broker/node/metadata_image.h"
#include "core/log/damage/damage.h"
#include "core/log/damage/scrub.h"
#include "core/log/damage/segment_relink.h"
#include "core/runtime/deadline.h"

namespace squall::broker {

Scrubber::Scrubber(runtime::World& world, const BrokerConfig& config, const AppliedMetadata& metadata, log::LogManager& logs)
    : world_{world},
      metadata_{metadata},
      logs_{logs},
      bytes_per_second_{config.integer("squall.log.scrub.bytes.per.second")},
      interval_{config.milliseconds("squall.log.scrub.interval.ms")},
      first_due_{runtime::deadline_in(world, interval_)},
      bytes_read_{world.metrics().counter("squall_broker_scrub_bytes_total")},
      passes_{world.metrics().counter("squall_broker_scrub_passes_total")},
      findings_{world.metrics().counter("squall_broker_scrub_findings_total")},
      repairs_{world.metrics().counter("squall_broker_scrub_repairs_total")} {}

void Scrubber::start_if_due() {
  if (task_ || is_stopped_ || bytes_per_second_ == 0 || world_.now() < first_due_) return;
  task_ = runtime::start_task(world_, "log-scrubber", [this] { run(); });
}

void Scrubber::stop() {
  is_stopped_ = true;
  task_ = {};
}

void Scrubber::run() {
  while (!is_stopped_) {
    scrub_all();
    passes_.add();
    world_.sleep_until(runtime::deadline_in(world_, interval_));
  }
}

void Scrubber::scrub_all() {
  // Weak, so that a long pass keeps no removed log open.
  std::vector<std::weak_ptr<log::Log>> queue;
  for (const auto& log : logs_.logs()) {
    if (log->size_bytes() > 0 && metadata_.image().find(log->topic_id()) != nullptr) queue.emplace_back(log);
  }
  if (queue.empty()) return;
  // A broker that restarts more often than a pass takes still covers all logs.
  const std::uint64_t first = world_.fork_random("log-scrubber").below(queue.size());
  std::ranges::rotate(queue, queue.begin() + static_cast<std::ptrdiff_t>(first));
  for (const auto& entry : queue) {
    const std::shared_ptr<log::Log> log = entry.lock();
    if (log == nullptr || log::damage_of(*log)) continue;
    const log::RelinkResult relinked = log::relink_segments(*log);
    findings_.add(relinked.found);
    repairs_.add(relinked.restored);
    log::scrub_log(*log, {.on_read = [this](std::uint64_t bytes) { pace(bytes); },
                          .on_finding = [this](const log::ScrubFinding&) { findings_.add(); }});
  }
}

void Scrubber::pace(std::uint64_t bytes) {
  bytes_read_.add(bytes);
  const Duration pause = Duration{std::chrono::seconds{1}} * static_cast<std::int64_t>(bytes) / bytes_per_second_;
  world_.sleep_until(runtime::deadline_in(world_, pause));
}

}  // namespace squall::broker
