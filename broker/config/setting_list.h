// The settings of a node from its file, its container variables and its overrides, before they are checked.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/config/properties.h"

namespace squall::broker {

// How a container image formats the directories before a KRaft node starts.
struct AutomaticFormat {
  std::string cluster_id;     // empty: a random one
  bool only_if_new = false;   // a node that is already formatted keeps its id, and nothing is written
  bool joins_quorum = false;  // a controller without initial controllers joins an existing dynamic quorum
  std::string initial_controllers{};
  std::vector<std::string> scram_users{};  // as for --add-scram; they hold passwords
};

struct SettingList {
  std::string file;
  std::vector<Property> entries;  // the last entry of a key wins
  std::vector<std::string> warnings;
  std::vector<std::string> errors;
  std::optional<AutomaticFormat> format;
  bool is_complete = true;  // false after a syntax error in the file

  // The pointer is valid until the list changes.
  [[nodiscard]] const Property* find(std::string_view key) const;
  [[nodiscard]] bool has(std::string_view key) const { return find(key) != nullptr; }
  [[nodiscard]] std::string value(std::string_view key) const;  // empty if unset
  // `origin` names the source in messages. Neither function replaces an override.
  void set(std::string_view key, std::string_view text, std::string_view origin);
  void set_default(std::string_view key, std::string_view text, std::string_view origin);
  void erase(std::string_view key);
  void warn(std::string_view key, std::string_view message);
  // Removes the key with a warning, if it is set.
  void ignore(std::string_view key, std::string_view reason);
  // Adds the lines of a server.properties file.
  void add_file(const std::string& name, std::string_view text, const ConfigSource& source);
};

[[nodiscard]] SettingList load_settings(const ConfigSource& source);

}  // namespace squall::broker
