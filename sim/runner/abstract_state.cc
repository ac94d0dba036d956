#include "sim/runner/abstract_state.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "core/log/topic_partition.h"
#include "core/runtime/events.h"
#include "sim/engine/cluster.h"

namespace squall::scenarios {
namespace {

// FNV-1a over whole numbers.
constexpr std::uint64_t state_hash(std::initializer_list<std::uint64_t> parts) {
  std::uint64_t hash = 0xcbf2'9ce4'8422'2325;
  for (const std::uint64_t part : parts) hash = (hash ^ part ^ (part >> 32U)) * 0x100'0000'01b3;
  return hash;
}

bool is_state_transition(runtime::EventName name) {
  using enum runtime::EventName;
  constexpr std::array routine{high_watermark_moved, records_appended,     log_flushed,      connection_opened,
                               connection_closed,    records_acknowledged, records_consumed, client_retried,
                               segment_rolled,       request_rejected,     listener_opened,  log_start_moved,
                               metadata_replayed,    transaction_applied,  segment_deleted,  transaction_state_changed};
  return std::ranges::find(routine, name) == routine.end();
}

// The event's name and its fields that have only a few values.
std::uint64_t transition_of(const runtime::ProductEvent& event) {
  std::uint64_t hash = state_hash({std::to_underlying(event.name), event.number("unclean").value_or(0) > 0,
                                   event.number("bytes_cut").value_or(0) > 0, event.number("members") == 0});
  for (const std::string_view key : {"role", "phase", "reason"}) {
    const std::string_view text = event.text(key).value_or("");
    // Text after a digit may contain ids.
    for (const char letter : text.substr(0, text.find_first_of("0123456789"))) {
      hash = state_hash({hash, static_cast<unsigned char>(letter)});
    }
  }
  return hash;
}

}  // namespace

std::optional<std::uint64_t> AbstractStates::at(const runtime::ProductEvent& event) {
  if (!is_state_transition(event.name)) return std::nullopt;
  const auto partition = event.text("partition");
  const std::string_view subject = partition.value_or(event.text("group").value_or(event.node_name));
  auto last = last_transition_.find(subject);
  if (last == last_transition_.end()) last = last_transition_.emplace(subject, 0).first;
  const std::uint64_t transition = transition_of(event);
  return state_hash(
      {transition, std::exchange(last->second, transition), servers_state(), partition ? partition_state(*partition) : 0});
}

std::uint64_t AbstractStates::servers_state() const {
  std::uint64_t down = 0;
  bool paused = false;
  const auto count = [&](NodeIndex node) {
    const ProcessState state = cluster_.target.state(node);
    if (state == ProcessState::running) return;
    if (cluster_.target.has_process(node)) {
      paused = true;
    } else {
      ++down;
    }
  };
  for (const ServerNode& server : cluster_.servers) {
    if (!server.absent) count(server.node);
  }
  for (const EnsembleNode& server : cluster_.ensemble) count(server.node);
  const bool controlled = !cluster_.servers.empty() && cluster_.view().active_controller() != no_node;
  return state_hash({std::min<std::uint64_t>(down, 2), paused, controlled, cluster_.ensemble.empty()});
}

std::uint64_t AbstractStates::partition_state(std::string_view partition) const {
  const auto name = log::parse_directory_name(partition);
  const auto view = name ? cluster_.view().partition(name->topic, name->partition.value()) : std::nullopt;
  if (!view) return 0;
  const auto capped = [](std::size_t count) { return std::min<std::uint64_t>(count, 2); };
  return state_hash({capped(view->in_sync.size()), view->in_sync.size() == view->replicas.size(), capped(view->eligible.size()),
                     view->leader == no_node, view->recovering});
}

}  // namespace squall::scenarios
