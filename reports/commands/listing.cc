#include "reports/commands/listing.h"

#include <fmt/core.h>

#include <algorithm>

#include "core/base/json.h"
#include "core/base/text.h"

namespace squall::reports {

std::string listing_text(std::span<const Listing> listings) {
  std::string text;
  for (const Listing& listing : listings) {
    text += fmt::format("{}\n", listing.name);
    std::size_t width = 0;
    for (const ListEntry& entry : listing.entries) width = std::max(width, printable(entry.name).size());
    for (const ListEntry& entry : listing.entries) {
      text += fmt::format("  {:<{}}  {}\n", printable(entry.name), width, printable(entry.help));
      for (const std::string& detail : entry.details) text += fmt::format("      {}\n", detail);
    }
  }
  return text;
}

std::string listing_json(std::span<const Listing> listings) {
  const auto entry_json = [](const ListEntry& entry) { return Json::object({{"name", entry.name}, {"help", entry.help}}); };
  Json json = Json::object();
  for (const Listing& listing : listings) json.add(listing.name, Json::array(listing.entries, entry_json));
  return json.dump() + "\n";
}

}  // namespace squall::reports
