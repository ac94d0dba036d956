#include "broker/config/java_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "broker/config/config_keys.h"
#include "broker/config/properties.h"
#include "core/client/url_source.h"

namespace squall::broker {
namespace java_syntax {
namespace {

enum class Syntax : std::uint8_t {
  shell,          // an unquoted variable in a start script: quotes are ordinary characters
  jvm,            // quotes group words, and are removed
  argument_file,  // also comments, and escapes within quotes
};

struct Variable {
  std::string_view name;
  Syntax syntax = Syntax::shell;
  bool only_zookeeper = false;
};

// In the order in which the JVM gets them. The last value of a property wins.
constexpr auto variables = std::to_array<Variable>({
    {"JAVA_TOOL_OPTIONS", Syntax::jvm},
    {"JDK_JAVA_OPTIONS", Syntax::jvm},
    {"KAFKA_HEAP_OPTS"},
    {"KAFKA_JVM_PERFORMANCE_OPTS"},
    {"KAFKA_GC_LOG_OPTS"},
    {"KAFKA_JMX_OPTS"},
    {"KAFKA_LOG4J_OPTS"},
    {"KAFKA_OPTS"},
    {"EXTRA_ARGS"},
    {"SERVER_JVMFLAGS", Syntax::shell, true},
    {"JVMFLAGS", Syntax::shell, true},
    {"_JAVA_OPTIONS", Syntax::jvm},
});

constexpr std::string_view blanks = " \t\n\r\f";

void skip_to(std::string_view& text, std::size_t at) { text.remove_prefix(std::min(at, text.size())); }

// Consumes `text` up to and including the closing quote.
std::string take_quoted(std::string_view& text, char closing, Syntax syntax) {
  const bool is_file = syntax == Syntax::argument_file;
  const auto at_line_end = [&] { return text.starts_with('\n') || text.starts_with('\r'); };
  std::string word;
  while (!text.empty() && !(is_file && at_line_end())) {
    const char letter = text.front();
    text.remove_prefix(1);
    if (letter == closing) break;
    if (!is_file || letter != '\\' || text.empty()) {
      word += letter;
    } else if (at_line_end()) {
      skip_to(text, text.find_first_not_of(blanks));
    } else {
      const std::size_t named = std::string_view{"nrtf"}.find(text.front());
      word += named == std::string_view::npos ? text.front() : std::string_view{"\n\r\t\f"}[named];
      text.remove_prefix(1);
    }
  }
  return word;
}

// Compose lists and Docker's --env-file keep the quotes around a value. They would hide its first option and change its last.
std::string_view without_outer_quotes(std::string_view text) {
  const bool is_quoted = (text.starts_with('"') || text.starts_with('\'')) && text.find(text.front(), 1) == text.size() - 1;
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

// Some of the words may be empty.
std::vector<std::string> split(std::string_view text, Syntax syntax) {
  if (syntax == Syntax::shell) text = without_outer_quotes(trim(text));
  std::vector<std::string> words(1);
  while (!text.empty()) {
    const char letter = text.front();
    text.remove_prefix(1);
    if (blanks.contains(letter)) {
      words.emplace_back();
    } else if (syntax != Syntax::shell && (letter == '"' || letter == '\'')) {
      words.back() += take_quoted(text, letter, syntax);
    } else if (syntax == Syntax::argument_file && letter == '#') {
      words.back().clear();  // the launcher drops a word that a comment interrupts
      skip_to(text, text.find_first_of("\r\n"));
    } else {
      words.back() += letter;
    }
  }
  return words;
}

// The predefined properties that do not describe the JVM itself.
std::optional<std::string> predefined(std::string_view name, const ConfigSource& source) {
  if (name == "file.separator") return "/";
  if (name == "path.separator") return ":";
  if (name == "line.separator") return "\n";
  if (name == "java.io.tmpdir") return "/tmp";
  if (name == "os.name") return "Linux";
  if (name == "user.dir") return source.working_dir;
  if (name != "user.home" && name != "user.name") return std::nullopt;
  const auto found = source.environment.find(name == "user.home" ? "HOME" : "USER");
  return found == source.environment.end() ? std::nullopt : std::optional{found->second};
}

const JavaProperty* find(const JavaProperties& properties, std::string_view name) {
  const auto found = properties.find(name);
  return found == properties.end() ? nullptr : &found->second;
}

}  // namespace
}  // namespace java_syntax

JavaOptions::JavaOptions(const ConfigSource& source, Program program) : source_{source} {
  for (const java_syntax::Variable& variable : java_syntax::variables) {
    const auto found = source.environment.find(variable.name);
    if (found == source.environment.end() || (variable.only_zookeeper && program != Program::zookeeper)) continue;
    for (const std::string& option : java_syntax::split(found->second, variable.syntax)) add_option(found->first, option, 0);
  }
  read_security_file();
}

void JavaOptions::add_option(const std::string& origin, std::string_view option, int depth) {
  if (option.starts_with("-D")) {
    const std::string_view flag = option.substr(0, option.find('='));
    java_syntax::skip_to(option, flag.size() + 1);
    system_[std::string{flag.substr(2)}] = {.value = std::string{option}, .place = fmt::format("{}: {}", origin, flag)};
    return;
  }
  // An argument file may name an options file. Java nests no further.
  constexpr std::string_view options_file = "-XX:VMOptionsFile=";
  const bool is_argument_file = depth == 0 && option.starts_with('@') && !option.starts_with("@@");
  if (!is_argument_file && (depth > 1 || !option.starts_with(options_file))) return;
  const std::string path{option.substr(is_argument_file ? 1 : options_file.size())};
  const auto text = read(path);
  if (!text) {
    error_ = fmt::format("{}: {}", origin, text.error());
    return;
  }
  const auto syntax = is_argument_file ? java_syntax::Syntax::argument_file : java_syntax::Syntax::jvm;
  for (const std::string& inner : java_syntax::split(*text, syntax)) add_option(path, inner, depth + 1);
}

void JavaOptions::read_security_file() {
  const JavaProperty* const named = system("java.security.properties");
  if (named == nullptr || named->value.empty()) return;
  const auto path = path_of(named->value);
  const auto text = path ? read(*path) : path;
  if (!text) {
    error_ = fmt::format("{}: {}", named->place, text.error());
    return;
  }
  const auto lines = parse_properties(*text);
  if (!lines) {
    error_ = fmt::format("{}: {}:{}: {}", named->place, *path, lines.error().line, lines.error().message);
    return;
  }
  for (const Property& line : *lines) {
    security_[line.key] = {.value = std::string{trim(line.value)},
                           .place = fmt::format("{}: {}:{}: {}", named->place, *path, line.line, line.key)};
  }
  if (const JavaProperty* const include = security("include")) error_ = include->place + ": included files are not read";
}

const JavaProperty* JavaOptions::system(std::string_view name) const { return java_syntax::find(system_, name); }

const JavaProperty* JavaOptions::security(std::string_view name) const { return java_syntax::find(security_, name); }

protocol::sasl::SystemProperties JavaOptions::lookup() const {
  return [this](std::string_view name) {
    const JavaProperty* const property = system(name);
    return property == nullptr ? java_syntax::predefined(name, source_) : std::optional{property->value};
  };
}

std::expected<std::string, std::string> JavaOptions::path_of(std::string_view location) const {
  if (location.starts_with('=')) location.remove_prefix(1);  // Java's way to exclude its default files
  auto path = protocol::sasl::expand_system_properties(location, lookup());
  if (path && path->starts_with("file:")) return client::path_of_file_url(*path);
  return path;
}

std::expected<std::string, std::string> JavaOptions::read(const std::string& path) const {
  auto text = source_.read_file ? source_.read_file(path) : std::unexpected("files are not available here");
  if (!text) return std::unexpected(fmt::format("cannot read {}: {}", path, text.error()));
  return text;
}

std::expected<protocol::sasl::JaasSections, std::string> JavaOptions::read_jaas_file(std::string_view location) const {
  const auto path = path_of(location);
  const auto text = path ? read(*path) : path;
  if (!text) return std::unexpected(text.error());
  // The JDK's own security file sets this property, and so hides the -D option unless that file is excluded.
  const JavaProperty* expands = security("policy.expandProperties");
  const JavaProperty* const file = system("java.security.properties");
  if (expands == nullptr && file != nullptr && file->value.starts_with('=')) expands = system("policy.expandProperties");
  const bool is_literal = expands != nullptr && expands->value == "false";
  auto sections = protocol::sasl::parse_jaas_file(*text, is_literal ? nullptr : lookup());
  if (!sections) return std::unexpected(fmt::format("{}: {}", *path, sections.error()));
  return sections;
}

std::expected<ConfigValues, std::string> JavaOptions::default_trust_store() const {
  const JavaProperty* const store = system("javax.net.ssl.trustStore");
  if (store == nullptr || store->value.empty()) return {};
  const auto content = read(store->value);
  if (!content) return std::unexpected(fmt::format("{}: {}; correct the path", store->place, content.error()));
  if (content->starts_with("\xCE\xCE\xCE\xCE")) {
    return std::unexpected(store->place +
                           ": JCEKS is not supported; convert the file with keytool -importkeystore -deststoretype PKCS12");
  }
  const JavaProperty* const password = system("javax.net.ssl.trustStorePassword");
  return ConfigValues{{"ssl.truststore.location", store->value},
                      {"ssl.truststore.type", "PKCS12"},
                      {"ssl.truststore.password", password == nullptr ? "" : password->value}};
}

bool is_java_true(const JavaProperty* property) { return property != nullptr && lower_case(property->value) == "true"; }

}  // namespace squall::broker
