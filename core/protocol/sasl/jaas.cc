#include "core/protocol/sasl/jaas.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/base/quote.h"

namespace squall::protocol::sasl {
namespace {

// Follows java.io.StreamTokenizer, as Kafka and the JDK configure it. Unlike there, a word may start with a digit.
class JaasParser {
 public:
  explicit JaasParser(std::string_view text, SystemProperties properties = nullptr)
      : rest_{text}, properties_{std::move(properties)} {
    advance();
  }

  std::expected<LoginModule, std::string> single_module() {
    auto module = login_module();
    if (module && kind_ != Kind::end) return error("the end of the value; only one login module is allowed");
    return module;
  }

  std::expected<JaasSections, std::string> sections() {
    JaasSections all;
    while (kind_ != Kind::end) {
      const auto name = take_text();
      if (!name) return error("a section name");
      if (all.contains(*name)) return error("a section name that is not used yet");
      if (!take_symbol('{')) return error("'{' after the section name");
      std::vector<LoginModule>& modules = all[*name];
      while (!take_symbol('}')) {
        auto module = login_module();
        if (!module) return std::unexpected(std::move(module.error()));
        modules.push_back(*std::move(module));
      }
      if (!take_symbol(';')) return error("';' after the section");
    }
    return all;
  }

 private:
  enum class Kind : std::uint8_t { text, symbol, unclosed_quote, end };

  static bool is_word_letter(char letter) {
    return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') || (letter >= '0' && letter <= '9') ||
           std::string_view{"._-$*"}.contains(letter) || static_cast<unsigned char>(letter) >= 0x80;
  }

  static bool is_control_flag(std::string flag) {
    for (char& letter : flag) letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    return flag == "required" || flag == "requisite" || flag == "sufficient" || flag == "optional";
  }

  [[nodiscard]] std::unexpected<std::string> error(std::string_view expected) const {
    return std::unexpected(
        fmt::format("line {}: expected {}", line_, kind_ == Kind::unclosed_quote ? "a closing quote" : expected));
  }

  std::expected<LoginModule, std::string> login_module() {
    auto name = take_text();
    if (!name) return error("the class name of a login module");
    if (!is_control_flag(take_text().value_or(""))) return error("'required' after the login module");
    LoginModule module{.class_name = *std::move(name), .options = {}};
    while (!take_symbol(';')) {
      const auto key = take_text();
      if (!key) return error("an option, or ';' after the last one; put values in double quotes");
      const std::size_t line = line_;
      const auto value = take_symbol('=') ? take_text() : std::nullopt;
      if (!value) return error("name=\"value\"");
      auto expanded = expand(*value);
      if (!expanded) return std::unexpected(fmt::format("line {}: {}", line, expanded.error()));
      module.options[*key] = *std::move(expanded);
    }
    return module;
  }

  [[nodiscard]] std::expected<std::string, std::string> expand(const std::string& value) const {
    if (!properties_ || value.empty()) return value;
    auto expanded = expand_system_properties(value, properties_);
    if (!expanded || !expanded->empty()) return expanded;
    return std::unexpected(fmt::format("{} expands to an empty value; give the system property a value", quote(value)));
  }

  std::optional<std::string> take_text() {
    if (kind_ != Kind::text) return std::nullopt;
    std::string text = text_;
    advance();
    return text;
  }

  bool take_symbol(char symbol) {
    if (kind_ != Kind::symbol || text_.front() != symbol) return false;
    advance();
    return true;
  }

  void skip(std::size_t count) {
    const std::string_view skipped = rest_.substr(0, count);
    line_ += static_cast<std::size_t>(std::ranges::count(skipped, '\n'));
    rest_.remove_prefix(skipped.size());
  }

  void skip_spaces_and_comments() {
    while (!rest_.empty()) {
      if (rest_.starts_with("/*")) {
        skip(std::min(rest_.find("*/", 2), rest_.size()) + 2);
      } else if (rest_.starts_with("//")) {
        skip(rest_.find_first_of("\r\n"));
      } else if (static_cast<unsigned char>(rest_.front()) <= ' ') {
        skip(1);
      } else {
        return;
      }
    }
  }

  // After a backslash; `rest_` is not empty.
  void read_escape() {
    const std::size_t digits_max = rest_.front() <= '3' ? 3 : 2;
    const std::size_t digits = std::min({rest_.find_first_not_of("01234567"), rest_.size(), digits_max});
    if (digits == 0) {
      const std::size_t named = std::string_view{"abfnrtv"}.find(rest_.front());
      text_ += named == std::string_view::npos ? rest_.front() : std::string_view{"\a\b\f\n\r\t\v"}[named];
      skip(1);
      return;
    }
    unsigned code = 0;
    for (const char digit : rest_.substr(0, digits)) code = (code * 8) + static_cast<unsigned>(digit - '0');
    // The code is a Latin-1 character; the text is UTF-8.
    if (code >= 0x80) text_ += static_cast<char>(0xC0U | (code >> 6U));
    text_ += static_cast<char>(code >= 0x80 ? 0x80U | (code & 0x3FU) : code);
    skip(digits);
  }

  Kind read_quoted(char quote) {
    while (!rest_.empty() && rest_.front() != '\n') {
      const char letter = rest_.front();
      skip(1);
      if (letter == quote) return Kind::text;
      if (letter == '\\' && !rest_.empty()) {
        read_escape();
      } else {
        text_ += letter;
      }
    }
    return Kind::unclosed_quote;
  }

  void advance() {
    skip_spaces_and_comments();
    text_.clear();
    if (rest_.empty()) {
      kind_ = Kind::end;
      return;
    }
    const char first = rest_.front();
    if (first == '"' || first == '\'') {
      skip(1);
      kind_ = read_quoted(first);
      return;
    }
    const auto length = static_cast<std::size_t>(std::ranges::find_if_not(rest_, is_word_letter) - rest_.begin());
    kind_ = length == 0 ? Kind::symbol : Kind::text;
    text_ = rest_.substr(0, std::max<std::size_t>(length, 1));
    skip(text_.size());
  }

  std::string_view rest_;
  SystemProperties properties_;
  std::size_t line_ = 1;
  Kind kind_ = Kind::end;  // of the current token
  std::string text_;
};

}  // namespace

std::optional<std::string> LoginModule::option(std::string_view name) const {
  const auto found = options.find(name);
  return found == options.end() ? std::nullopt : std::optional{found->second};
}

std::expected<LoginModule, std::string> parse_jaas_config(std::string_view text) { return JaasParser{text}.single_module(); }

std::expected<JaasSections, std::string> parse_jaas_file(std::string_view text, const SystemProperties& properties) {
  return JaasParser{text, properties}.sections();
}

std::expected<std::string, std::string> expand_system_properties(std::string_view text, const SystemProperties& properties) {
  std::string result;
  for (std::size_t open = text.find("${"); open != std::string_view::npos; open = text.find("${")) {
    result += text.substr(0, open);
    text.remove_prefix(open);
    const bool is_literal = text.starts_with("${{");
    const std::size_t close = text.find(is_literal ? "}}" : "}");
    if (close == std::string_view::npos) break;
    const std::string_view name = text.substr(2, close - 2);
    if (is_literal) {
      result += text.substr(0, close + 1);
    } else if (name == "/") {
      result += '/';
    } else if (const auto value = properties(name)) {
      result += *value;
    } else {
      return std::unexpected(fmt::format("the system property '{0}' is not set; add -D{0}=VALUE to KAFKA_OPTS", quote(name)));
    }
    text.remove_prefix(close + 1);
  }
  return result.append(text);
}

std::string jaas_text(const LoginModule& module) {
  const auto in_quotes = [](std::string_view value) {
    std::string text = "\"";
    for (const char letter : value) {
      if (letter == '"' || letter == '\\' || letter == '\n') text += '\\';
      text += letter == '\n' ? 'n' : letter;
    }
    return text + '"';
  };
  std::string text = in_quotes(module.class_name) + " required";
  for (const auto& [name, value] : module.options) text += fmt::format(" {}={}", in_quotes(name), in_quotes(value));
  return text + ';';
}

std::string_view login_module_of(Mechanism mechanism) {
  if (mechanism == Mechanism::plain) return "org.apache.kafka.common.security.plain.PlainLoginModule";
  if (mechanism == Mechanism::oauthbearer) return "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
  return "org.apache.kafka.common.security.scram.ScramLoginModule";
}

}  // namespace squall::protocol::sasl
