// The credentials with which a client, or a node as a client, logs in. They hold secrets: never print them.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "core/client/url_source.h"
#include "core/protocol/sasl/jaas.h"
#include "core/protocol/sasl/mechanism.h"
#include "core/protocol/sasl/oauthbearer.h"

namespace squall::client {

// Kafka's default for OAUTHBEARER: the client writes its own token. For tests only.
struct UnsignedToken {
  std::string claims_json;  // an object without `iat` and `exp`
  Duration lifetime = std::chrono::hours{1};
};

// A file that holds a token, or an endpoint that issues one for the client credentials grant (RFC 6749 section 4.4).
struct TokenEndpoint {
  UrlSource source;
  std::string client_id{};
  std::string client_secret{};
  std::string scope{};
};

// May wait. Called at every login.
using TokenProvider = std::function<std::expected<std::string, std::string>(runtime::World& world)>;

struct SaslLogin {
  protocol::sasl::Mechanism mechanism = protocol::sasl::Mechanism::plain;
  // ---- PLAIN and SCRAM ----
  std::string user{};
  std::string password{};
  // ---- OAUTHBEARER ----
  std::variant<std::monostate, UnsignedToken, TokenEndpoint, TokenProvider> token{};
  protocol::sasl::Extensions extensions{};

  [[nodiscard]] bool has_credentials() const;
};

// Returns the value of a key, or nothing if it is unset or empty.
using PropertyLookup = std::function<std::optional<std::string>(std::string_view key)>;

struct PropertyProblem {
  std::string key;
  std::string message;  // with the remedy, and without secrets
};

// Reads a login from its JAAS module and the `sasl.*` properties. It may lack credentials: a listener needs none.
[[nodiscard]] std::expected<SaslLogin, PropertyProblem> read_sasl_login(protocol::sasl::Mechanism mechanism,
                                                                        const protocol::sasl::LoginModule& module,
                                                                        const PropertyLookup& lookup);
// The JAAS options that a login without credentials lacks, for a message.
[[nodiscard]] std::string_view missing_credentials(protocol::sasl::Mechanism mechanism);

// Fails if `key` names a Java class other than Kafka's own of these simple names, which commas separate.
[[nodiscard]] std::expected<void, PropertyProblem> check_java_class(const PropertyLookup& lookup, std::string_view key,
                                                                    std::string_view names);
// The same for the classes that perform a login.
[[nodiscard]] std::expected<void, PropertyProblem> check_login_classes(protocol::sasl::Mechanism mechanism,
                                                                       const PropertyLookup& lookup);
// Reads the URL in `key` and the timeouts of requests to it.
[[nodiscard]] std::expected<UrlSource, PropertyProblem> read_url_source(const PropertyLookup& lookup, std::string_view key,
                                                                        const protocol::sasl::LoginModule& module);

}  // namespace squall::client
