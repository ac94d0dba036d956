#include "tools/squall/import/secret_mask.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>

namespace squall::imports {
namespace {

// `pattern` has two groups. Calls `change` with both, and puts the result in the place of the second.
template <class Change>
std::string replace_matches(const std::string& text, const RE2& pattern, const Change& change) {
  std::string result;
  std::size_t copied = 0;
  for (std::array<re2::StringPiece, 3> found;
       copied < text.size() && pattern.Match(text, copied, text.size(), RE2::UNANCHORED, found.data(), 3);) {
    const auto begin = static_cast<std::size_t>(found[2].data() - text.data());
    result.append(text, copied, begin - copied);
    result += change(std::string{found[1]}, std::string{found[2]});
    copied = begin + found[2].size();
  }
  return result.append(text, copied);
}

bool is_quoted(const std::string& value) { return value.size() >= 2 && (value.front() == '"' || value.front() == '\''); }

// Such as "_auth_Token_" for "authToken".
std::string words_of_name(std::string_view name) {
  std::string words = fmt::format("_{}_", name);
  RE2::GlobalReplace(&words, "([a-z])([A-Z])", R"(\1_\2)");
  RE2::GlobalReplace(&words, "[^A-Za-z]+", "_");
  return words;
}

// The address of another service, whose name has no dot, stays if it is a webhook's or has no path.
bool is_secret_url(std::string_view name, const std::string& value) {
  const std::string words = words_of_name(name);
  if (RE2::PartialMatch(words, "(?i)hook.*(url|uri|endpoint)s?_$|webhook_$"))
    return value.contains('/') && !RE2::FullMatch(value, R"(\w+://[\w-]+(:[0-9]+)?(/[^?@]*)?)");
  return RE2::PartialMatch(words, "(?i)(secret|credential|signed|_sas_).*(url|uri|endpoint)s?_$") &&
         !RE2::FullMatch(value, R"(\w+://[\w-]+(:[0-9]+)?/?)");
}

// In HOST:TEXT@REST, whether TEXT is a port and more of an address, and not a password.
bool is_port_and_path(const std::string& text, const std::string& rest, bool is_http) {
  if (RE2::FullMatch(text, R"([0-9]{1,5}(?:[/,].*)?[?;&][\w.]+=[^@]*)")) return true;
  return is_http && RE2::FullMatch(text, "[0-9]{1,5}/.*") &&
         (text.ends_with('/') || RE2::FullMatch(rest, R"([\w-]+(\.[\w-]+)+["']?)"));
}

}  // namespace

bool is_secret_name(std::string_view name) {
  static const RE2 secret{
      R"((?i)passw|passphrase|secret|credential|jaas|requirepass|masterauth|(api|access|private|license|master)_?key|_(pass|pwd?|tokens?|salt|authorization|user_?info|key)_|_auth_$)"};
  static const RE2 about_secret{
      R"((?i)_(file|path|location|dir|url|uri|endpoint|enabled?|type|method|ttl|expiry|ms|seconds|serializer|deserializer|serde|converter|field|format|prefix|size|count)_$|allow_empty|_(partition|routing|message|record|cache|sort|primary|group|idempotency)_key_|_(max|min|num)_)"};
  const std::string words = words_of_name(name);
  return RE2::PartialMatch(words, secret) && !RE2::PartialMatch(words, about_secret);
}

std::string SecretMask::placeholder(const std::string& secret) {
  if (secret.empty() || secret.starts_with(placeholder_prefix) || RE2::FullMatch(secret, "(?i)true|false|none|yes|no"))
    return secret;
  return placeholders_.try_emplace(secret, fmt::format("{}{}", placeholder_prefix, placeholders_.size() + 1)).first->second;
}

// A shell replaces a word that starts with a dollar sign.
std::string SecretMask::if_named(std::string_view name, const std::string& value) {
  const std::string bare = is_quoted(value) ? value.substr(1, value.size() - 2) : value;
  if (!(is_secret_name(name) || is_secret_url(name, bare)) || RE2::FullMatch(bare, R"(\$\{?[A-Z_]+\}?)")) return value;
  return is_quoted(value) ? value.front() + placeholder(bare) + value.back() : placeholder(bare);
}

// `rest` follows the scheme.
std::string SecretMask::masked_url(const std::string& rest, bool is_http) {
  // A password may have any character. It ends at the last `@` before the query.
  static const RE2 with_password{R"(([^/:]*:)([^@]*(?:@[^@?]*(?:\?[^@=?]*)*)*)(@.*))"};
  // The query of an HTTP address need not have a `=`.
  static const RE2 with_http_password{R"(([^/:]*:)([^@]*(?:@[^@?/]*(?:\?[^@=?/]*)*|@[^@?]*)*)(@.*))"};
  // A webhook has its token in the path, and a signed address in the query.
  static const RE2 webhook{
      R"(^((?:hooks?\.[^/]*|[^/]*\.webhook\.[^/]*|[^/]*\.[^/]*/(?:[^?]*/)?(?:webhooks?|hooks))/|api\.telegram\.org/bot)([^"',;]+))"};
  static const RE2 signature{R"((?i)([?&](?:[\w-]*signature|sig)=)([^&"']+))"};
  std::string text = rest;
  std::string user;
  std::string password;
  std::string after;
  if (RE2::FullMatch(text, is_http ? with_http_password : with_password, &user, &password, &after) &&
      !is_port_and_path(password, after.substr(1), is_http))
    text = user +
           (password.starts_with('$') && !password.contains(':') ? if_named("password", password) : placeholder(password)) +
           after;
  for (const RE2* pattern : {&webhook, &signature})
    text = replace_matches(text, *pattern,
                           [this](const std::string& /*context*/, const std::string& value) { return placeholder(value); });
  return text;
}

// A URL ends at a space, with its JSON string or at the next URL, because its password may have a comma.
std::string SecretMask::within_urls(const std::string& text) {
  constexpr std::string_view separator = "://";
  std::string result;
  std::size_t copied = 0;
  for (std::size_t at = 0; (at = text.find(separator, copied)) != std::string::npos;) {
    result.append(text, copied, at - copied);
    const bool is_http = result.ends_with("http") || result.ends_with("https");
    at += separator.size();
    const std::string_view rest = std::string_view{text}.substr(at, text.find(separator, at) - at);
    std::string url{rest.substr(0, rest.find_first_of(" \t\r\n"))};
    const bool is_in_string = std::ranges::count(result, '"') % 2 == 1;
    if (std::string inside; is_in_string && RE2::PartialMatch(url, R"re(^((?:[^"\\]|\\.)*)"[,}\];>&)])re", &inside))
      url = inside;
    result.append(separator).append(masked_url(url, is_http));
    copied = at + url.size();
  }
  return result.append(text, copied);
}

std::string SecretMask::within(std::string text) {
  const std::string quoted = R"("[^"]*"|'[^']*')";
  const std::string name = R"([\w.-]*(?i:pass|pw|secret|token|key|credential|hook)[\w.-]*)";
  static const RE2 without_scheme{R"(^([\w.-]+:|jdbc:oracle:\w+:\w+/)([^\s:/]+)@)"};
  static const RE2 in_client{
      R"((?i)(authorization["']?\s*[:=]\s*["']?(?:bearer|basic)\s+|-cli\s[^|;&]*?-a\s+|curl\s[^|;&]*?(?:-u|--user)\s+["']?[^\s:]+:|mysql\w*\s[^|;&]*?\s-p|mysql\w*\s+-p)([^\s"']+))"};
  static const RE2 in_option{fmt::format(R"((?:^|\s)(--[\w-]+)\s+({}|[^\s"'-][^\s;]*))", quoted)};
  static const RE2 in_property{fmt::format(R"((?:^|\s)-D({})=({}|[^\s"']\S*))", name, quoted)};
  static const RE2 in_pair{fmt::format(R"(({})["']?(?:\s*=\s*|\s*:\s+|["']\s*:)({}|[^\s"';&,]+))", name, quoted)};
  text = within_urls(text);
  for (const RE2* pattern : {&without_scheme, &in_client})
    text = replace_matches(text, *pattern, [this](const std::string& /*context*/, const std::string& value) {
      return value.starts_with('$') && !value.contains(':') ? if_named("password", value) : placeholder(value);
    });
  for (const RE2* pattern : {&in_option, &in_property, &in_pair})
    text = replace_matches(text, *pattern,
                           [this](const std::string& key, const std::string& value) { return if_named(key, value); });
  return without_known_secrets(text);
}

// A password such as "postgres" is also a user and a host, and one such as 1234 may be a port.
std::string SecretMask::without_known_secrets(const std::string& text) const {
  static const RE2 word{R"(()([^\s"':=,;&@/]+))"};
  const auto masked = [this](const std::string& /*context*/, const std::string& value) {
    const auto found = placeholders_.find(value);
    return found == placeholders_.end() || RE2::FullMatch(value, "[a-z_-]+|[0-9]{1,5}") ? value : found->second;
  };
  return placeholders_.empty() ? text : replace_matches(masked("", text), word, masked);
}

std::string SecretMask::variable(std::string_view name, const std::string& value) {
  // A DSN is a connection string, but that of an error tracker has a key in place of the user.
  const bool has_key_as_user = RE2::FullMatch(value, R"(https?://[0-9a-f]{16,}@.*)");
  return is_secret_name(name) || is_secret_url(name, value) || has_key_as_user ? placeholder(value) : within(value);
}

std::vector<std::string> SecretMask::command(std::vector<std::string> words) {
  const std::string program = words.empty() ? "" : words.front();
  for (std::size_t at = 0; at < words.size(); ++at) {
    const std::string before = at > 0 ? words[at - 1] : "";
    const bool follows_option = (before.starts_with('-') && !before.contains('=') && is_secret_name(before)) ||
                                (program.ends_with("-cli") && before == "-a") ||
                                (program == "curl" && (before == "-u" || before == "--user"));
    if (program.starts_with("mysql") && words[at].starts_with("-p") && words[at].size() > 2) {
      words[at] = "-p" + placeholder(words[at].substr(2));
    } else if (follows_option && !words[at].starts_with('-')) {
      const std::size_t user_end = program == "curl" ? words[at].find(':') + 1 : 0;
      words[at] = words[at].substr(0, user_end) + placeholder(words[at].substr(user_end));
    } else {
      words[at] = within(words[at]);
    }
  }
  return words;
}

}  // namespace squall::imports
