#include "broker/config/setting_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/config/config_keys.h"
#include "broker/config/environment.h"
#include "broker/config/image.h"
#include "broker/config/unsupported_keys.h"

namespace squall::broker {
namespace {

void warn_of_unread_variables(const ConfigSource& source, SettingList& settings) {
  std::string unread;
  for (const auto& [variable, value] : source.environment) {
    const auto key = key_of_variable(variable);
    if (key && (find_broker_config_key(*key) != nullptr || find_rejected_key(*key) != nullptr || reason_to_ignore(*key))) {
      unread += (unread.empty() ? "" : ", ") + variable;
    }
  }
  if (!unread.empty()) settings.warnings.push_back(unread + ": ignored; pass --kafka-env to read KAFKA_* variables");
}

// Earlier releases read UTF-8. Another reading of a path, password or principal would lose data or access.
bool keeps_utf8_reading(const Property& utf8, const Property& latin1, const ConfigSource& source) {
  if (utf8.key == "broker.rack") return false;
  if (!source.read_file || (utf8.key != "log.dirs" && !utf8.key.ends_with("log.dir"))) return true;
  const auto formatted = [&](const Property& reading) {
    return std::ranges::count_if(parse_list(reading.value), [&](const std::string& dir) {
      return source.read_file(dir + "/meta.properties").has_value();
    });
  };
  return formatted(utf8) >= formatted(latin1);
}

}  // namespace

const Property* SettingList::find(std::string_view key) const {
  const auto found = std::find_if(entries.rbegin(), entries.rend(), [&](const Property& one) { return one.key == key; });
  return found == entries.rend() ? nullptr : &*found;
}

std::string SettingList::value(std::string_view key) const {
  const Property* const found = find(key);
  return found == nullptr ? "" : found->value;
}

void SettingList::set(std::string_view key, std::string_view text, std::string_view origin) {
  const Property* const present = find(key);
  if (present != nullptr && present->line == 0 && present->variable.empty()) return;
  entries.push_back({std::string{key}, std::string{trim(text)}, 0, std::string{origin}});
}

void SettingList::set_default(std::string_view key, std::string_view text, std::string_view origin) {
  if (!has(key)) set(key, text, origin);
}

void SettingList::erase(std::string_view key) {
  std::erase_if(entries, [&](const Property& one) { return one.key == key; });
}

void SettingList::warn(std::string_view key, std::string_view message) {
  const Property* const at = find(key);
  if (at == nullptr) return;
  const std::string place = at->line != 0 ? fmt::format("{}:{}", file, at->line) : at->variable;
  warnings.push_back(fmt::format("{}: {}: {}", place.empty() ? "override" : place, key, message));
}

void SettingList::ignore(std::string_view key, std::string_view reason) {
  if (!value(key).empty()) warn(key, fmt::format("ignored: {}", reason));
  erase(key);
}

void SettingList::add_file(const std::string& name, std::string_view text, const ConfigSource& source) {
  file = name;
  const auto chosen = source.environment.find("SQUALL_PROPERTIES_ENCODING");
  const std::string encoding = chosen == source.environment.end() ? "" : chosen->second;
  if (!encoding.empty() && encoding != "latin1" && encoding != "utf8") {
    errors.emplace_back("SQUALL_PROPERTIES_ENCODING: must be latin1 or utf8");
  }
  const auto utf8 = parse_properties(text);
  if (!utf8) {
    errors.push_back(fmt::format("{}:{}: {}", file, utf8.error().line, utf8.error().message));
    is_complete = false;
    return;
  }
  const std::vector<Property> latin1 = parse_properties(text, PropertiesEncoding::latin1).value();
  for (std::size_t at = 0; at < latin1.size(); ++at) {
    const Property& line = (*utf8)[at];
    entries.push_back(line);
    if (line.value == latin1[at].value) continue;
    const bool keeps_utf8 = encoding.empty() ? keeps_utf8_reading(line, latin1[at], source) : encoding == "utf8";
    if (!keeps_utf8) entries.back().value = latin1[at].value;
    if (!encoding.empty() || find_broker_config_key(line.key) == nullptr) continue;
    warn(line.key, fmt::format("{}; use \\uXXXX escapes, or set SQUALL_PROPERTIES_ENCODING to latin1 or utf8",
                               keeps_utf8 ? "is read as UTF-8, whereas Kafka reads Latin-1"
                                          : "looks like UTF-8, but is read as Latin-1, as in Kafka"));
  }
}

SettingList load_settings(const ConfigSource& source) {
  SettingList settings;
  if (source.reads_kafka_variables) {
    settings = image::read_settings(source);
  } else {
    settings.add_file(source.file, source.text, source);
    warn_of_unread_variables(source, settings);
    for (const auto& [key, value] : source.overrides) settings.entries.push_back({key, std::string{trim(value)}, 0});
  }
  if (!settings.value("controller.quorum.voters").empty()) {
    settings.ignore("controller.quorum.bootstrap.servers", "controller.quorum.voters lists the controllers");
  }
  return settings;
}

}  // namespace squall::broker
