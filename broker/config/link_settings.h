// The settings of a cluster link: its own keys, and Kafka's client properties for TLS and SASL.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace squall::broker {

[[nodiscard]] bool is_link_key(std::string_view key);
// Whether the value is never shown.
[[nodiscard]] bool is_secret_link_key(std::string_view key);
// What is wrong with the value of a known key, or nothing. The text contains no secret.
[[nodiscard]] std::optional<std::string> check_link_setting(std::string_view key, std::string_view value);

// The value of one of the link's own keys, or its default.
[[nodiscard]] std::string link_text(const ConfigValues& settings, std::string_view key);
[[nodiscard]] std::int64_t link_integer(const ConfigValues& settings, std::string_view key);

// The topics or groups that a link selects: `KIND`, plus `KIND.pattern`, minus `KIND.exclude.pattern`.
class LinkFilter {
 public:
  // `kind` is "topics" or "groups".
  LinkFilter(const ConfigValues& settings, std::string_view kind);

  [[nodiscard]] bool selects(std::string_view name) const;
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  [[nodiscard]] bool has_pattern() const { return pattern_ != nullptr; }

 private:
  std::vector<std::string> names_;  // sorted
  std::shared_ptr<const re2::RE2> pattern_;
  std::shared_ptr<const re2::RE2> excluded_;
};

}  // namespace squall::broker
