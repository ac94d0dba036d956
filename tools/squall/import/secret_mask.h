// Replaces the secrets in variables and commands by placeholders.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace squall::imports {

inline constexpr std::string_view placeholder_prefix = "placeholder-secret-";

[[nodiscard]] bool is_secret_name(std::string_view name);

// Equal secrets get the same placeholder, so a client still matches its server.
// A secret that it has seen is also replaced under a neutral name, so the input must pass through it twice.
class SecretMask {
 public:
  // Masks all of a value whose name suggests a secret, and otherwise the passwords within it.
  [[nodiscard]] std::string variable(std::string_view name, const std::string& value);
  [[nodiscard]] std::vector<std::string> command(std::vector<std::string> words);

 private:
  [[nodiscard]] std::string placeholder(const std::string& secret);
  [[nodiscard]] std::string if_named(std::string_view name, const std::string& value);
  [[nodiscard]] std::string masked_url(const std::string& rest, bool is_http);
  [[nodiscard]] std::string within_urls(const std::string& text);
  [[nodiscard]] std::string within(std::string text);
  [[nodiscard]] std::string without_known_secrets(const std::string& text) const;

  std::map<std::string, std::string> placeholders_;
};

}  // namespace squall::imports
