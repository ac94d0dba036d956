#include "broker/config/link_settings.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>

#include "broker/config/config_keys.h"
#include "broker/config/quorum_addresses.h"
#include "broker/config/topic_config.h"
#include "core/base/assert.h"
#include "core/base/quote.h"
#include "core/protocol/mirror_notes.h"
#include "raft/controller/decision.h"

namespace squall::broker {
namespace link_settings {
namespace {

constexpr ConfigKey text_key(std::string_view name, std::string_view fallback, std::string_view choices = {}) {
  return {.name = name, .type = ConfigType::string, .default_value = fallback, .choices = choices, .doc = {}};
}

constexpr ConfigKey number_key(std::string_view name, std::string_view fallback, std::int64_t min, std::int64_t max) {
  return {.name = name, .type = ConfigType::int32, .default_value = fallback, .min = min, .max = max, .choices = {}, .doc = {}};
}

// docs/reference/cluster-linking.md explains them.
constexpr std::array keys{
    text_key("bootstrap.servers", ""),
    text_key("topics", ""),
    text_key("topics.pattern", ""),
    text_key("topics.exclude.pattern", ""),
    text_key("topic.settings.exclude", ""),
    text_key("follow.log.start", "true"),
    text_key("groups", ""),
    text_key("groups.pattern", ".*"),
    text_key("groups.exclude.pattern", ""),
    text_key("security.protocol", "PLAINTEXT", "PLAINTEXT,SSL,SASL_PLAINTEXT,SASL_SSL"),
    text_key("sasl.mechanism", "", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER"),
    number_key("replication.factor", "-1", -1, INT16_MAX),
    number_key("sync.interval.ms", "1000", 10, 3'600'000),
    number_key("request.timeout.ms", "10000", 100, 3'600'000),
    number_key("num.fetchers", "4", 1, 64),
    number_key("fetch.max.bytes", "33554432", 1, 134'217'728),
    number_key("max.partition.fetch.bytes", "8388608", 1, 134'217'728),
    number_key("fetch.max.wait.ms", "500", 1, 60'000),
};

const ConfigKey* find(std::string_view name) {
  const auto* const found = std::ranges::find(keys, name, &ConfigKey::name);
  return found == keys.end() ? nullptr : found;
}

// The topic setting that a `topic.config.` key names; empty for any other key.
std::string_view topic_setting(std::string_view key) {
  if (!key.starts_with(protocol::link_topic_config_prefix)) return {};
  key.remove_prefix(protocol::link_topic_config_prefix.size());
  return find_topic_config_key(key) == nullptr ? std::string_view{} : key;
}

std::shared_ptr<const re2::RE2> compiled(const std::string& pattern) {
  return pattern.empty() ? nullptr : std::make_shared<const re2::RE2>(pattern, re2::RE2::Quiet);
}

bool matches(const std::shared_ptr<const re2::RE2>& pattern, std::string_view name) {
  return pattern != nullptr && re2::RE2::FullMatch(re2::StringPiece{name.data(), name.size()}, *pattern);
}

std::optional<std::string> problem_of(const ConfigKey& key, std::string_view value) {
  if (auto wrong = check_value(key, value)) return wrong;
  if (key.name == "bootstrap.servers") {
    const auto servers = parse_bootstrap_servers(value);
    if (!servers || servers->empty()) return "must be HOST:PORT, or several with commas between them";
  }
  if (key.name == "follow.log.start" && trim(value) != "true" && trim(value) != "false") return "must be true or false";
  if (key.name == "replication.factor" && parse_integer(value) == 0) return "must be at least 1, or -1 for the source's";
  if (key.name.ends_with(".pattern")) {
    const auto pattern = compiled(std::string{trim(value)});
    if (pattern != nullptr && !pattern->ok()) return fmt::format("not a regular expression: {}", quote(pattern->error()));
  }
  for (const std::string& item : parse_list(value)) {
    if (key.name == "topics" && (raft::check_topic_name(item) || item.starts_with("__"))) {
      return fmt::format("'{}' is an internal topic or no topic name; a regular expression goes into topics.pattern",
                         quote(item));
    }
    if (key.name == "topic.settings.exclude" && find_topic_config_key(item) == nullptr) {
      return fmt::format("'{}' is not a topic setting", quote(item));
    }
  }
  return std::nullopt;
}

}  // namespace
}  // namespace link_settings

bool is_link_key(std::string_view key) {
  return link_settings::find(key) != nullptr || !link_settings::topic_setting(key).empty() || key.starts_with("ssl.") ||
         key.starts_with("sasl.");
}

// A key that Squall does not know may be a misspelt password, and a URL may contain one.
bool is_secret_link_key(std::string_view key) {
  if (link_settings::find(key) != nullptr || !link_settings::topic_setting(key).empty()) return false;
  const ConfigKey* const row = find_broker_config_key(key);
  return row == nullptr || row->type == ConfigType::password || key.ends_with(".url");
}

std::optional<std::string> check_link_setting(std::string_view key, std::string_view value) {
  if (const auto setting = link_settings::topic_setting(key); !setting.empty()) return check_topic_config(setting, value);
  const ConfigKey* const row = link_settings::find(key);
  const auto wrong = row == nullptr ? std::nullopt : link_settings::problem_of(*row, value);
  if (!wrong) return std::nullopt;
  return fmt::format("Invalid value for {}: {}", key, *wrong);
}

std::string link_text(const ConfigValues& settings, std::string_view key) {
  const ConfigKey* const row = link_settings::find(key);
  SQUALL_ASSERT(row != nullptr, "the key is in the table");
  const auto found = settings.find(key);
  const bool is_valid = found != settings.end() && !check_value(*row, found->second);
  return std::string{is_valid ? trim(found->second) : *row->default_value};
}

std::int64_t link_integer(const ConfigValues& settings, std::string_view key) {
  return parse_integer(link_text(settings, key)).value_or(0);
}

LinkFilter::LinkFilter(const ConfigValues& settings, std::string_view kind)
    : names_{parse_list(link_text(settings, kind))},
      excluded_{link_settings::compiled(link_text(settings, fmt::format("{}.exclude.pattern", kind)))} {
  std::ranges::sort(names_);
  // A list of names replaces the default pattern.
  const std::string key = fmt::format("{}.pattern", kind);
  if (names_.empty() || settings.contains(key)) pattern_ = link_settings::compiled(link_text(settings, key));
}

bool LinkFilter::selects(std::string_view name) const {
  return (std::ranges::binary_search(names_, name, std::less<>{}) || link_settings::matches(pattern_, name)) &&
         !link_settings::matches(excluded_, name);
}

}  // namespace squall::broker
