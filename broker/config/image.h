// The work of the start scripts of Kafka's container images (docs/reference/containers.md).
//
// Values may be secrets, so messages contain only the names of variables, keys and files.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "broker/config/setting_list.h"

namespace squall::broker::image {

enum class Dialect : std::uint8_t { apache, confluent, confluent_local, bitnami, none };

inline constexpr std::string_view default_origin = "image default";
inline constexpr std::string_view apache_cluster_id = "5L6g3nShT-eMCtK--X86sw";

struct Container {
  const ConfigSource& source;
  ConfigValues variables;
  SettingList settings{};
  Dialect dialect = Dialect::apache;
  bool is_dialect_named = false;  // by SQUALL_KAFKA_IMAGE

  // As in the scripts, an empty variable counts as unset.
  [[nodiscard]] std::string variable(std::string_view name, std::string_view fallback = {}) const;
  [[nodiscard]] bool has(std::string_view name) const { return !variable(name).empty(); }
  [[nodiscard]] bool has_prefix(std::string_view prefix) const;
  // Whether the settings come with a file, which then replaces the image's defaults.
  [[nodiscard]] bool has_file() const { return !settings.file.empty(); }
  // A fixed path of an image, below SQUALL_IMAGE_ROOT.
  [[nodiscard]] std::string path(std::string_view fixed) const { return variable("SQUALL_IMAGE_ROOT").append(fixed); }
  [[nodiscard]] std::expected<std::string, std::string> read(const std::string& file) const;
  // Also true of a file that cannot be read, so that its protections are not skipped.
  [[nodiscard]] bool exists(const std::string& file) const;
  // The content without its final line breaks. Adds an error about `origin` if the file cannot be read.
  std::string read_required(const std::string& file, std::string_view origin);
  // The protocols of the listeners that the node serves or dials, by name. Both are in lower case.
  [[nodiscard]] ConfigValues listener_protocols() const;
  [[nodiscard]] bool uses_tls() const;
  // Sets `key` to a variable's value, which the scripts write into a properties file.
  void set_from_variable(const std::string& key, const std::string& name);
  void default_to_single_replicas();
};

// The file, the variables and the overrides of `source`, with everything that the image derives from them.
[[nodiscard]] SettingList read_settings(const ConfigSource& source);

// image_apache.cc: the Apache and Confluent images.
void apply_apache_listeners(Container& container);
void apply_named_stores(Container& container);
void apply_confluent_local_defaults(Container& container);

// image_bitnami.cc
[[nodiscard]] bool looks_like_bitnami(const Container& container);
// The path of a mounted configuration file; empty if there is none.
[[nodiscard]] std::string find_bitnami_file(const Container& container, std::string_view name);
void read_bitnami_variables(Container& container);
void apply_bitnami_defaults(Container& container);
// image_bitnami_security.cc
void apply_bitnami_tls(Container& container);
void apply_bitnami_sasl(Container& container);

// image_leftovers.cc: settings that older Kafka releases accept or ignore.
void resolve_leftovers(Container& container);
void drop_unsupported_mechanisms(Container& container);

}  // namespace squall::broker::image
