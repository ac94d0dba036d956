#include "broker/config/throttled_replicas.h"

#include <algorithm>
#include <charconv>

namespace squall::broker {
namespace {

std::optional<std::int32_t> replica_number(std::string_view text) {
  std::int32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || value < 0) return std::nullopt;
  return value;
}

std::string_view without_spaces(std::string_view text) {
  const auto first = text.find_first_not_of(' ');
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(' ') - first + 1);
}

}  // namespace

std::optional<ThrottledReplicas> ThrottledReplicas::parse(std::string_view text) {
  ThrottledReplicas replicas;
  text = without_spaces(text);
  if (text == "*") replicas.all_ = true;
  if (text.empty() || text == "*") return replicas;
  while (true) {
    const std::string_view item = without_spaces(text.substr(0, text.find(',')));
    const auto colon = item.find(':');
    if (colon == std::string_view::npos) return std::nullopt;
    const auto partition = replica_number(item.substr(0, colon));
    const auto replica = replica_number(item.substr(colon + 1));
    if (!partition || !replica) return std::nullopt;
    replicas.listed_.emplace_back(PartitionIndex{*partition}, NodeId{*replica});
    if (text.find(',') == std::string_view::npos) break;
    text.remove_prefix(text.find(',') + 1);
  }
  std::ranges::sort(replicas.listed_);
  return replicas;
}

bool ThrottledReplicas::contains(PartitionIndex partition, NodeId replica) const {
  return all_ || std::ranges::binary_search(listed_, std::pair{partition, replica});
}

}  // namespace squall::broker
