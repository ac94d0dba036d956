// A `file:`, `http:` or `https:` URL in an OAuth setting: the source of signing keys or of tokens.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/runtime/http.h"
#include "core/runtime/world.h"

namespace squall::client {

struct UrlSource {
  std::string url;
  // The options of the login module. As in Kafka, `ssl.truststore.*` among them say which servers to trust.
  std::map<std::string, std::string, std::less<>> options{};
  Duration connect_timeout = std::chrono::seconds{5};
  Duration read_timeout = std::chrono::seconds{10};

  [[nodiscard]] bool is_file() const { return url.starts_with("file:"); }
};

// What is wrong with the URL, or nothing. The text does not quote it, because a URL may hold a password.
[[nodiscard]] std::optional<std::string> check_source_url(std::string_view url);

// May wait. Returns the file's content, or the body of a response with status 2xx. `request` gives the method, headers and
// body.
[[nodiscard]] std::expected<std::string, std::string> read_url(runtime::World& world, const UrlSource& source,
                                                               runtime::HttpRequest request = {});

// The path of "file:/path" or "file:///path", with %XX decoded.
[[nodiscard]] std::string path_of_file_url(std::string_view url);

// As in application/x-www-form-urlencoded.
[[nodiscard]] std::string form_encoded(std::string_view text);

}  // namespace squall::client
