#include "raft/metadata/mirror_end.h"

#include <fmt/format.h>

#include "core/base/config_text.h"

namespace squall::raft {

std::string mirror_end_key(std::int32_t partition) { return fmt::format("{}{}", mirror_end_key_prefix, partition); }

std::string mirror_end_value(const MirrorEnd& end) {
  return fmt::format("{} {}", end.first_local_epoch.value(), end.offset.value());
}

std::map<std::int32_t, MirrorEnd> mirror_ends(const std::map<std::string, std::string, std::less<>>& settings) {
  std::map<std::int32_t, MirrorEnd> ends;
  for (auto at = settings.lower_bound(mirror_end_key_prefix);
       at != settings.end() && at->first.starts_with(mirror_end_key_prefix); ++at) {
    const std::string_view value = at->second;
    const std::size_t space = value.find(' ');
    if (space == std::string_view::npos) continue;
    const auto partition = config_text::parse_integer(std::string_view{at->first}.substr(mirror_end_key_prefix.size()));
    const auto epoch = config_text::parse_integer(value.substr(0, space));
    const auto offset = config_text::parse_integer(value.substr(space + 1));
    if (!partition || !epoch || !offset) continue;
    ends[static_cast<std::int32_t>(*partition)] = {.first_local_epoch = LeaderEpoch{static_cast<std::int32_t>(*epoch)},
                                                   .offset = Offset{*offset}};
  }
  return ends;
}

}  // namespace squall::raft
