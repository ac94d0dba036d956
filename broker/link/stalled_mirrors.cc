// A link is degraded while one of its mirror partitions lags and does not advance.
#include <fmt/format.h>

#include <utility>

#include "broker/link/link_coordinator.h"
#include "core/base/reached.h"
#include "core/protocol/mirror_notes.h"

namespace squall::broker {

std::string LinkCoordinator::stall_cause(const Pass& pass, const client::TopicPartition& name, std::int64_t offset) {
  std::string problem;
  if (pass.source_ends.found.contains(name)) {
    problem = source_->read_problem(name, offset);
  } else if (pass.source_ends.errors.contains(name.topic)) {
    problem = pass.source_ends.errors.at(name.topic);
  }
  if (problem.empty()) return "check its ISR, and the mirror-fetch-failed events of its leader";
  return problem + "; repair the partition on the source, or elect another leader there";
}

// request.timeout.ms must suffice to transfer one batch, so a partition that takes longer has stalled.
void LinkCoordinator::report_stalls(Pass& pass) {
  const Duration limit = std::chrono::milliseconds{link_integer(link_.settings, "request.timeout.ms")};
  const Instant now = world_.now();
  const auto before = std::exchange(waiting_, {});
  std::set<std::string> stalled;
  for (const auto& [name, offset] : pass.mirror_ends.found) {
    if (!pass.present.contains(name.topic) || !protocol::is_fetching(pass.mirrors.at(name.topic).state)) continue;
    const auto found = pass.source_ends.found.find(name);
    const std::int64_t source_end = found == pass.source_ends.found.end() ? INT64_MAX : found->second;
    if (source_end <= offset) continue;
    const auto known = before.find(name);
    const Instant since = known != before.end() && known->second.offset == offset ? known->second.since : now;
    waiting_[name] = {.offset = offset, .since = since};
    if (now - since < limit || stalled.contains(name.topic)) continue;
    // A stale or unverified mirror waits on purpose, and has its warning. A compacted source may have no batch at its end.
    const auto notes =
        protocol::mirror_notes_of(pass.image->config_of(ConfigResource::topic, name.topic), name.partition.value());
    if (notes.copy >= protocol::CopyState::unverified) continue;
    if (notes.sync.offset.value() <= offset && notes.sync.source_end.value() >= source_end) continue;
    reached<"regression: a link reports a stalled mirror">();
    stalled.insert(name.topic);
    std::string problem = fmt::format("partition {} has stalled at offset {}: {}", name.partition.value(), offset,
                                      stall_cause(pass, name, offset));
    if (pass.status.error.empty()) pass.status.error = fmt::format("mirror '{}': {}", name.topic, problem);
    pass.status.problems[name.topic] = std::move(problem);
  }
}

}  // namespace squall::broker
