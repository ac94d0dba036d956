// The output of `squall list`.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace squall::reports {

struct ListEntry {
  std::string name;
  std::string help;
  std::vector<std::string> details;  // further lines, in the text only
};

struct Listing {
  std::string_view name;  // such as "faults"
  std::vector<ListEntry> entries;
};

[[nodiscard]] std::string listing_text(std::span<const Listing> listings);
[[nodiscard]] std::string listing_json(std::span<const Listing> listings);

}  // namespace squall::reports
