// The files and variables with which real clients reach a cluster that has a [security] table.
#pragma once

#include <fmt/format.h>

#include <expected>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

class TerminatedTls;
class TlsTerminator;
struct Plan;

class ClientCredentials {
 public:
  // The clients find the files in `directory`. The brokers' certificate also covers `advertised_host`.
  ClientCredentials(const Plan& plan, SecuritySpec security, std::string directory,
                    const std::string& advertised_host = "127.0.0.1");
  ~ClientCredentials();
  ClientCredentials(const ClientCredentials&) = delete;
  ClientCredentials& operator=(const ClientCredentials&) = delete;

  // Writes the files of all users. `outer_directory` is this process's path to the directory, which need not exist.
  [[nodiscard]] std::expected<void, std::string> write_files(const std::string& outer_directory);
  // Replaces the users' token files by ones that expire `token_lifetime` from now.
  void write_tokens(const std::string& outer_directory, WallTime now) const;
  // For the user that lists the application, or else for the first one.
  [[nodiscard]] std::map<std::string, std::string> variables(std::string_view application) const;
  // Null if the cluster does not use TLS. The connection must not outlive this object.
  [[nodiscard]] std::unique_ptr<TerminatedTls> accept(bool has_certificate_expired);

 private:
  using Properties = std::map<std::string, std::string>;

  [[nodiscard]] Properties java_properties(const std::string& user) const;
  [[nodiscard]] Properties librdkafka_properties(const std::string& user) const;
  // Empty unless the scenario sets the tokens' lifetime.
  [[nodiscard]] std::string lifetime_option(fmt::format_string<std::int64_t> form) const;
  [[nodiscard]] std::string path_of(const std::string& user, std::string_view file) const;

  SecuritySpec security_;
  std::vector<UserSpec> users_;
  std::string directory_;
  std::unique_ptr<TlsTerminator> tls_;
};

}  // namespace squall::scenarios
