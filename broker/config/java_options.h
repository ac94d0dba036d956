// The properties that a JVM would get from this environment. Their values may be passwords: never print them.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/config/config.h"
#include "core/protocol/sasl/jaas.h"

namespace squall::broker {

inline constexpr std::string_view jaas_file_property = "java.security.auth.login.config";

struct JavaProperty {
  std::string value;
  std::string place;  // for messages, such as "KAFKA_OPTS: -Dname" or "/etc/java.security:3: name"
};
using JavaProperties = std::map<std::string, JavaProperty, std::less<>>;

class JavaOptions {
 public:
  enum class Program : std::uint8_t { kafka, zookeeper };

  // Reads the variables of the program's start script and of the JVM, and the files that they name. `source` outlives this.
  explicit JavaOptions(const ConfigSource& source, Program program = Program::kafka);

  // Set if a file could not be read, so that properties may be missing.
  [[nodiscard]] const std::optional<std::string>& error() const { return error_; }
  // A -D option, or null.
  [[nodiscard]] const JavaProperty* system(std::string_view name) const;
  // A line of the file that -Djava.security.properties names, or null.
  [[nodiscard]] const JavaProperty* security(std::string_view name) const;
  [[nodiscard]] const JavaProperties& security_properties() const { return security_; }

  // `location` is a path or a file: URL. Expands properties in it and in the file's option values.
  [[nodiscard]] std::expected<protocol::sasl::JaasSections, std::string> read_jaas_file(std::string_view location) const;
  // The `ssl.truststore.*` settings that -Djavax.net.ssl.trustStore stands for; none if it is unset.
  [[nodiscard]] std::expected<ConfigValues, std::string> default_trust_store() const;

 private:
  void add_option(const std::string& origin, std::string_view option, int depth);
  void read_security_file();
  [[nodiscard]] protocol::sasl::SystemProperties lookup() const;
  [[nodiscard]] std::expected<std::string, std::string> path_of(std::string_view location) const;
  [[nodiscard]] std::expected<std::string, std::string> read(const std::string& path) const;

  const ConfigSource& source_;
  JavaProperties system_;
  JavaProperties security_;
  std::optional<std::string> error_;
};

// As Java's Boolean.getBoolean: false for null.
[[nodiscard]] bool is_java_true(const JavaProperty* property);

}  // namespace squall::broker
